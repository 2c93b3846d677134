# A pod keeps its address and its connections: to a neighbour, on to a node behind a router, and home again.
#
# Tier: long
# Areas: migration, network
# Tools: criu
. "$ROOT/e2e/lib/moving.sh"
require_criu
moving_begin 3 3
counter_start one 4
born=$(life one)
address=$(pod_field one .status.podIP)
nk 1 expose pod one --port 8080

# client NAME NODE HOST: a pod with one connection, over which it asks all the time.
client() {
    nk 1 run "$1" --image katena.local/counter:1 --restart Never \
        --overrides "{\"spec\": {\"nodeName\": \"node$2\", \"terminationGracePeriodSeconds\": 1}}" \
        -- sh -c "while echo; do sleep 0.3; done | nc $3 8080"
}
heard() { nk 1 logs "$1" --tail 1 | cut -d' ' -f2; }
hears_after() { [ "$(heard "$1")" -gt "$2" ]; }
all_hear() {
    local now name
    now=$(nk 1 exec one -- tail -1 /tmp/counts)
    for name in "$@"; do wait_for 90 hears_after "$name" "$now"; done
}
client at-home 1 "$address"
client by-service 2 one
client far 3 "$address"
all_hear at-home by-service far

# A client outside, whose address the pod sees, asks node 1. It says nothing while the pod moves, and so hears nothing.
nk 1 create -f - <<'Y'
{apiVersion: v1, kind: Service, metadata: {name: outer, annotations: {katena.io/masquerade: "false"}},
 spec: {type: NodePort, selector: {app: one}, ports: [{port: 8080, nodePort: 30080}]}}
Y
wait_for 60 timeout 2 bash -c ': <>/dev/tcp/10.99.0.1/30080'
exec 7<>/dev/tcp/10.99.0.1/30080
outside_hears() {
    local answer
    echo >&7
    read -r -t 90 answer _ <&7
    check_equal "$answer" "$born"
}
outside_hears

for node in 2 3 1; do
    echo "to node $node"
    check_contains "$(move pod/one --to node$node --connections keep)" "Open connections kept: 4"
    all_hear at-home by-service far
    outside_hears
    check_equal "$(pod_field one .status.podIP) $(life one)" "$address $born"
    # It finds names, and gets out of the cluster.
    nk 1 exec one -- sh -c 'nslookup one.default.svc.cluster.local && ping -c 1 10.99.0.254' >/dev/null
    check_equal "$(cat "node1/cni/networks/katena/$address")" lent
done

echo "a move that breaks off leaves them open, too"
lines=$(wc -l <node2.log)
move pod/one --to node2 --connections keep &
moving=$!
grep -q ": Received" <(timeout 120 tail -n "+$lines" -f node2.log)
kill_target 1 2
wait $moving || true
all_hear at-home by-service far
check_counts one

echo "the address is free again when the pod has another"
check_fails "can only be kept in mode Memory" move pod/one --mode files --connections keep
move pod/one --to node3
wait_equal 60 "$born" life one
kill_source 1
wait_for 180 test ! -e "node1/cni/networks/katena/$address"
wait_equal 60 "" in_net 2 ip route show "$address"
