# A second machine is started from a clone of a node's data directory. The running one stays and the clone stops, with
# its reason; what it has accepted while apart is replayed. A restart is no clone.
#
# Tier: full
# Areas: consensus
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 4
for i in 1 2 3; do net_node_start "$i"; done
wait_equal 120 3 net_acting 1
ended() { ! net_alive "$1"; }
start_clone() {
    : >node4.log
    net_spawn 4 --node-name node3
}
clones() { nk 1 get --raw '/metrics?troubles=true' | grep -F 'katena_troubles{reason="NodeCloned"}' | cut -d' ' -f2; }

echo "a power cut leaves connections open"
net_cut "1 2"
net_end 3 KILL
cp -a "$(net_dir 3)" "$(net_dir 4)"
net_spawn 3
net_heal
net_wait_ready 3
wait_equal 120 3 net_acting 1
check_equal "$(clones)" 0

echo "the clone starts beside the original"
start_clone
wait_for 120 ended 4
check_contains "$(cat node4.log)" "another machine, at 10.99.0.3:"
check_output_lacks "serves the API" cat node4.log
check_equal "$(clones)" 1
check_contains "$(net_nodes 1 | jq -r '.items[].clone.address // empty')" 10.99.0.4:

echo "both run apart"
nk 1 create configmap both --from-literal=a=before --from-literal=b=before
net_end 3 TERM
rm -r "$(net_dir 4)"
cp -a "$(net_dir 3)" "$(net_dir 4)"
net_node_start 3
wait_equal 120 3 net_acting 1
net_cut "1 2 3"
start_clone
net_wait_ready 4
nk 4 create configmap apart --from-literal=by=clone
nk 4 patch configmap apart -p '{"data":{"then":"changed"}}'
nk 4 patch configmap both -p '{"data":{"a":"clone","b":"clone"}}'
nk 1 patch configmap both -p '{"data":{"a":"original"}}'
net_heal
wait_for 120 ended 4
wait_equal 120 "clone changed" nk 3 get configmap apart -o 'jsonpath={.data.by} {.data.then}'
wait_equal 120 "original clone" nk 3 get configmap both -o 'jsonpath={.data.a} {.data.b}'
wait_contains 120 both nk 3 get conflicts
check_equal "$(net_acting 1)" 3
check_equal "$(net_nodes 1 | jq -r '.items[2].addresses[]')" 10.99.0.3:6444

echo "what is no transaction is refused"
echo '{"node": "node3", "transactions": ["AAAA"]}' >bad.json
check_fails "encoded transactions" nk 1 create --raw '/katena/v1/tx?action=replay' -f bad.json

echo "without the original, the clone is the node"
net_end 3 TERM
start_clone
wait_for 120 grep -q "a peer accepts this node" node4.log
wait_equal 120 3 net_acting 1
