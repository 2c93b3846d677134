# Every port at which a node listens for other hosts is in the table of `katena check`, and every row of that is in the
# manual. No Service takes a reserved one. The data directory has the name that gives the DNS a port of the exports.
#
# Tier: long
# Areas: network, volumes
. "$ROOT/e2e/lib/hosts.sh"
net_begin 3
first=$(python3 - "$TEST_DIR" <<'PYTHON'
import functools, itertools, sys
port = lambda path: functools.reduce(lambda h, c: (h ^ c) * 16777619 % 2**32, path.encode(), 2166136261) % 10000
print(next(p for p in (f"{sys.argv[1]}/d{n}" for n in itertools.count()) if port(p) == port("/var/lib/katena")))
PYTHON
)
net_dir() { [ "$1" = 1 ] && echo "$first" || echo "$TEST_DIR/node$1"; }
net_config() { echo "$(net_dir "$1")/kubeconfig"; }
host_begin_cluster 1
host_join agent 2
host_pod a 1
hk expose pod a --port 80
hk create ingress a --rule 'a.test/*=a:80'
wait_for 60 host_asks 3 10.99.0.1 -H Host:a.test

table() { { hkatena 1 check -o json "$@" || true; } | jq -c .ports; }
listening() { in_net "$1" ss -Hlntu | awk '$5 !~ /^(127\.|\[::1\])/ { sub(/.*:/, "", $5); print $1, $5 }' | sort -u; }
rows=$(table)
for i in 1 2; do
    check_contains "$(listening $i)" "tcp 10250"
    while read -r protocol port; do
        uses=$(jq -r --arg protocol "$protocol" --argjson port "$port" \
            '[.[] | select(.protocol == $protocol and .first <= $port and $port <= .last) | .use] | join(" ")' <<<"$rows")
        [ -n "$uses" ] || fail "node $i listens at $port/$protocol, which is not in the table"
        check_lacks "$uses" shares # nothing is exported
    done < <(listening $i)
done

for port in $(table --flannel-backend wireguard-native | jq -r '.[] | "\(.first)\(if .last > .first then "-\(.last)" else "" end)/\(.protocol)"'); do
    grep -qF "$port" "$ROOT/docs/install/requirements.md" || fail "the manual does not list $port"
done

echo "Services"
for port in 6443 6444 10250 20490 20745; do
    hk expose pod a --name "lb$port" --type LoadBalancer --port $port --target-port 80
    hk expose pod a --name "ip$port" --external-ip 10.99.0.1 --port $port --target-port 80
    wait_contains 60 "port $port/TCP of node node1 is taken by katena itself" hk get service "lb$port" -o yaml
    wait_contains 60 PortTaken hk get events --field-selector "involvedObject.name=ip$port"
done
hk expose pod a --name free --type LoadBalancer --port 20489 --target-port 80
for i in 1 2; do wait_for 60 host_asks 3 "10.99.0.$i:20489"; done
for target in 10.99.0.{1,2}:{10250,20490,20745}; do ! host_asks 3 "$target" || fail "a Service answers at $target"; done

echo "check names the program that has a port of the exports"
in_net 1 python3 -m http.server 20500 &>/dev/null &
wait_contains 30 "port 20500 is in use by python3" eval 'hkatena 1 check || true'
