# Options come from a file, its drop-ins, the environment and the command line. Mistakes are told with their place, and
# a node that runs takes changes over, or goes on as it is.
#
# Tier: ci
# Areas: node
trap 'members_finish; node_configure' EXIT

echo "mistakes"
refused() {
    printf '%s\n' "${@:2}" >bad.yaml
    check_fails "$1" timeout 30 "$KATENA" server --config bad.yaml --data-dir unused --control-plane-only
}
refused 'bad.yaml:2: tls-sna is not a known option' 'debug: false' 'tls-sna: a'
refused 'bad.yaml:3: disable names the unknown component' 'disable:' '- traefik' '- servicelbs'
refused 'bad.yaml:1: debug takes true or false' 'debug: maybe'
refused 'bad.yaml:2: debug is set twice' 'debug: true' 'debug: false'
refused 'bad.yaml:1: node-name takes a value' 'node-name: {a: b}'
refused 'bad.yaml:1: cleanup can be set only on the command line' 'cleanup: true'
refused 'bad.yaml:2: mapping values are not allowed' 'debug: true' 'a: b: c'
refused 'bad.yaml:1: a setting must be written as' '--debug'
KATENA_PEER_PORT=0 refused 'KATENA_PEER_PORT: peer-port takes a port' 'peer-port: 1'
refused 'bad.yaml:1: node-name takes one value' 'node-name: [a, b]'
refused 'not "a/b"' 'tls-san: barn.example, a/b'
refused 'bad.yaml:1: peer-address takes HOST or HOST:PORT' 'peer-address: barn:70000'
refused 'bad.yaml:1: node-ip takes an IP address' 'node-ip: [192.0.2.1, 192.0.2.2]'
refused 'bad.yaml:1: join takes https://HOST:PORT' 'join: http://barn'
refused 'not "a*b"' 'allowed-unsafe-sysctls: net.*, a*b'
check_fails 'cannot read none.yaml' "$KATENA" server --config none.yaml

echo "which source counts"
mkdir one.yaml.d
printf '%s\n' "data-dir: $(member_dir 1)" 'node-name: other' 'write-kubeconfig-name: file' 'tls-san: a.example' >one.yaml
echo 'tls-san: [b.example]' >one.yaml.d/1.yaml
echo 'tls-san+: c.example' >one.yaml.d/2.yaml
mkdir kube
echo 'users: [{name: prod, user: {token: only-copy}}]' | tee kube/config >own-kubeconfig
KATENA_WRITE_KUBECONFIG_NAME=variable member_start 1 --config one.yaml --write-kubeconfig kube/config
names() { openssl x509 -noout -ext subjectAltName -in "$(member_dir 1)/pki/serving.crt" | grep -Eo '.\.example|member-1(.local)?|other' | sort | xargs; }
check_equal "$(names)" "b.example c.example member-1 member-1.local"
check_contains "$(KATENA_CONFIG=one.yaml "$KATENA" kubeconfig | grep current-context)" variable
wait_for 30 cmp kube/config "$(member_dir 1)/kubeconfig"
check_equal "$(stat -c %a kube/config)" 600
cmp own-kubeconfig kube/config.backup-1
check_contains "$(<"$(member_log 1)")" "kube/config.backup-1"

echo "only a kubeconfig that katena has not written is saved, and only once"
copies() { grep -c "the kubeconfig is also in" "$(member_log 1)"; }
rewrite() {
    local before
    before=$(copies)
    kill -USR2 "$(member_pid 1)"
    wait_equal 30 $((before + 1)) copies
}
cp own-kubeconfig kube/config && rewrite
sed -i 's/server: .*/server: https:\/\/before.example/' kube/config && rewrite
check_equal "$(echo kube/config.*)" kube/config.backup-1
"$KUBECTL" --kubeconfig kube/config config set-credentials added --token later && rewrite
grep -q later kube/config.backup-2
cmp own-kubeconfig kube/config.backup-1

echo "changes"
change() { echo "$1" >one.yaml.d/3.yaml && kill -USR2 "$(member_pid 1)"; }
change 'retention: soon'
wait_for 30 grep -q "the configuration is invalid, so the reload is refused" "$(member_log 1)"
reload_refused() { change "$1" && wait_for 30 grep -q -- "$2" "$(member_log 1)"; }
reload_refused 'service-cidr: 10.9.0.0/16' "the cluster's --service-cidr is 10.43.0.0/16"
reload_refused 'service-cidr: 10.43.0.0/16' "service-cidr cannot be changed while the node runs"
reload_refused 'vip: 10.43.0.7' "is in the network of pods or Services"
reload_refused 'node-external-ip: fd00::7' "the cluster has no such network"
change 'tls-san+: d.example'
wait_equal 30 "b.example c.example d.example member-1 member-1.local" names

echo "the check before an installation knows the data directory"
would_start() { "$KATENA" takes-port --data-dir "$@"; }
would_start new --node-name Barn
would_start new --agent
would_start "$(member_dir 1)"
check_fails "not a valid node name" would_start new --node-name barn_1
check_fails "not a valid node name" would_start new --agent --node-name barn_1
check_fails "of /24 or wider" would_start new --cluster-cidr 10.42.0.0/28
check_fails "cannot be renamed" would_start "$(member_dir 1)" --node-name other
check_fails "belongs to a server" would_start "$(member_dir 1)" --agent
check_fails "cluster-domain is cluster.local" would_start "$(member_dir 1)" --cluster-domain farm.local
[ ! -e new ] || fail "the check has created the data directory"

echo "a reload tries new values on the host"
printf '%s\n' 'bind-address: 127.0.0.1' "https-listen-port: $((MEMBER_PORT + 2))" "peer-port: $((MEMBER_PORT + 3))" >three.yaml
mkdir three.yaml.d
"$KATENA" server --control-plane-only --data-dir "$(member_dir 3)" --config three.yaml >"$(member_log 3)" 2>&1 &
echo $! >"$TEST_DIR/member-3.pid"
wait_for 60 grep -q "server: ready" "$(member_log 3)"
for line in "https-listen-port: $MEMBER_PORT" "peer-port: $MEMBER_PORT" 'bind-address: 192.0.2.7' "write-kubeconfig: $PWD/three.yaml/config" \
    "container-runtime-endpoint: $PWD/none.sock"; do
    echo "$line" >three.yaml.d/new.yaml && kill -USR2 "$(member_pid 3)"
    wait_for 60 grep -q "the new ${line%%:*} cannot be used, so the reload is refused" "$(member_log 3)"
done
echo "https-listen-port: $((MEMBER_PORT + 4))" >three.yaml.d/new.yaml && kill -USR2 "$(member_pid 3)"
wait_for 60 curl -ksf "https://127.0.0.1:$((MEMBER_PORT + 4))/readyz"
echo "peer-port: $((MEMBER_PORT + 4))"$'\n'"https-listen-port: $((MEMBER_PORT + 3))" >three.yaml.d/new.yaml && kill -USR2 "$(member_pid 3)"
wait_for 60 curl -ksf "https://127.0.0.1:$((MEMBER_PORT + 3))/readyz" # its own ports do not count as taken
check_port_refused() {
    kill -USR2 "$(member_pid 3)"
    wait_for 60 grep -q "the new $1 cannot be used, so the reload is refused: .*$2" "$(member_log 3)"
}
MEMBER_PORTS[4]=$((MEMBER_PORT + 3))
member_start 4
echo 'bind-address: 127.0.0.4' >>three.yaml.d/new.yaml
check_port_refused bind-address "${MEMBER_PORTS[4]}"
member_end 4 TERM
MEMBER_PORTS[4]=6443
member_start 4 --bind-address 0.0.0.0 --peer-port $((MEMBER_PORT + 5))
rm three.yaml.d/new.yaml && sed -i /https-listen-port/d three.yaml
check_port_refused https-listen-port 6443 # the default
member_end 4 TERM
member_end 3 TERM

echo "lists, values that are not set, and files as editors save them"
printf '\xef\xbb\xbfannas,anna,1,"shop, till", \r\n,,,\r\n' >users.csv
printf '\xef\xbb\xbf\r\n%s \r\n' "$(member_token 1)" >token
printf '%s\n' 'tls-san: a.example,192.0.2.7 https://b.example:6443' 'disable: "traefik, servicelb,"' 'retention: null' \
    'cluster-dns: ~' 'alerts:' '#- http://barn' 'token-file: ~/token' 'kube-apiserver-arg: token-auth-file=~/users.csv' \
    'write-kubeconfig: ~/shared/config' 'write-kubeconfig-mode: "0640"' 'write-kubeconfig-group: 0' 'disable-network-policy: true' >two.yaml
HOME=$PWD K3S_URL="https://127.0.0.1:$MEMBER_PORT" member_start 2 --config two.yaml
check_contains "$(cat "$(member_log 2)")" "was admitted to the cluster"
wait_equal 30 640 stat -c %a shared/config
check_contains "$(openssl x509 -noout -ext subjectAltName -in "$(member_dir 2)/pki/serving.crt")" \
    "DNS:a.example, IP Address:192.0.2.7, DNS:b.example"
check_contains "$("$KUBECTL" --kubeconfig /dev/null --server "https://127.0.0.2:$MEMBER_PORT" --insecure-skip-tls-verify \
    --token annas auth whoami)" "[shop till "

echo "parts are switched off, and on again"
k create -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: holds-the-class},
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}' >/dev/null
node_configure 'disable: [local-storage, metrics]'
node=$(k get nodes -o 'jsonpath={.items[0].metadata.name}')
k apply -f - >/dev/null <<YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, annotations: {volume.kubernetes.io/selected-node: "$node"}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
YAML
wait_equal 30 rancher.io/local-path k get pvc data -o 'jsonpath={.metadata.annotations.volume\.kubernetes\.io/storage-provisioner}'
check_fails "metrics are disabled" k get --raw /katena/v1/usage
check_equal "$(k get pvc data -o 'jsonpath={.status.phase}')" Pending
trap members_finish EXIT
node_configure
wait_equal 30 Bound k get pvc data -o 'jsonpath={.status.phase}'
k delete pvc --all >/dev/null
