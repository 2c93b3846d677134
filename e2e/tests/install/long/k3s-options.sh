# Each option of k3s that the manual calls working has its effect, with the default of k3s spelled out and with another value, on
# hosts with katena's default paths. The table is e2e/data/k3s-options.txt.
#
# Tier: long
# Areas: install, node
[ -n "${E2E_PRIVATE:-}" ] || skip "it needs namespaces of its own"
. "$ROOT/e2e/lib/default_hosts.sh"
. "$ROOT/e2e/lib/k3s_options.sh"

# Tabs separate its four columns.
table=$(sed -E '/^(#|$)/d; s/ +\| /\t/; s/ +\| /\t/; s/ +\| /\t/' "$ROOT/e2e/data/k3s-options.txt")
options_with() { awk -F '\t' -v kind="$1" '$1 == kind { sub(/:.*/, "", $3); print $3 }' <<<"$table"; }

echo "the table has the options that the manual calls working"
working=$(awk -F ' *[|] *' '$4 == "works" { gsub(/`/, "", $2); print $2 }' "$ROOT/docs/reference/k3s-options.md" | sort)
for kind in default other; do
    check_no_output comm -3 <(echo "$working") <(options_with $kind | sort -u)
done
while IFS=$'\t' read -r _ host setting file; do
    [ "$host" != - ] || grep -q -- "${setting%%:*}" "$ROOT/$file" || fail "$file does not use ${setting%%:*}"
done <<<"$table"

echo "the hosts: 1 to 4 are servers, 5 to 7 agents, and 8 is a client"
trap hosts_finish EXIT
mkdir -p bin chart/templates
ln -s "$HELM" bin/helm
export PATH=$PWD/bin:$PATH
printf 'apiVersion: v2\nname: demo\nversion: 0.1.0\n' >chart/Chart.yaml
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: by-helm}}' >chart/templates/all.yaml
net_begin 8
for i in $(seq 8); do
    host_begin "$i"
    printf 'nameserver 10.99.0.254\nsearch host.example\n' | host_write "$i" /etc/resolv.conf
done
for i in 1 2 4 5 6; do host_write "$i" /var/lib/katena/images/busybox.tar <"$ROOT/build/images/busybox.tar"; done
for i in 1 2 4; do
    on_host "$i" python3 "$ROOT/e2e/fakes/registry.py" 5000 "$ROOT/build/images/busybox.tar" user password 2>/dev/null &
done
mirrors='mirrors: {shop.invalid: {endpoint: ["http://127.0.0.1:5000"]}, "127.0.0.1:5000": {endpoint: ["http://127.0.0.1:1"]}}'
host_write 1 /etc/rancher/k3s/registries.yaml <<<"$mirrors"
host_write 2 /etc/mirrors.yaml <<<"$mirrors"
printf 'nameserver 10.99.0.254\nsearch other.example\n' | host_write 2 /etc/other-resolv.conf
host_write 3 /etc/server-token <<<"for servers"
host_write 4 /etc/agent-token <<<"from a file"
net_ip 2 -batch - <<<$'addr add 10.99.0.102/24 dev eth0\naddr add 10.99.0.112/24 dev eth0'
net_ip 4 -batch - <<<$'link add eth1 type veth peer name lan\naddr add 10.98.0.4/24 dev eth1\nlink set eth1 up\nlink set lan up'
net_ip 7 route add 10.98.0.4 via 10.99.0.4

for HOST in 1 2 3 4; do
    settings=$(awk -F '\t' -v host="$HOST" '$2 == host { print $3 }' <<<"$table")
    file=$(sed -n 's/^config: //p' <<<"$settings")
    grep -v '^config: ' <<<"$settings" | host_write "$HOST" "${file:-/etc/katena/config.yaml}"
    host_spawn "$HOST" server ${file:+--config "$file"}
done
for HOST in 1 2 3 4; do
    wait_for 180 eval "logged 'server: ready' || ! net_alive $HOST"
    net_alive "$HOST" || fail "host $HOST does not start: $(tail "node$HOST.log")"
done
for HOST in 1 2 4; do populate; done
for HOST in 1 2 4; do kube wait --for=condition=Ready pod/{web,isolated,client} --timeout 180s; done

echo "the effects"
missed=0
while IFS=$'\t' read -r -u 3 _ HOST setting effect; do
    [ "$HOST" = - ] || said=$(wait_for 60 eval "$effect") || {
        echo "host $HOST, $setting: $said"
        missed=$((missed + 1))
    }
done 3<<<"$table"
check_equal "$missed options have no effect" "0 options have no effect"
