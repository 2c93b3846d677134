# A reload that the control plane has refused is not carried out when that crashes later. Nor does a
# reload end a node because of a new port or address.
#
# Tier: full
# Areas: node
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
expect_crashes
NET_OPTIONS=()
net_begin 2
touch config.yaml
KATENA_CONFIG=$TEST_DIR/config.yaml net_node_start 1
kubelet() { pgrep -P "$(net_pid 1)" -x katena-kubelet; }
starts() { grep -c "server: ready" node1.log; }
wait_equal 120 1 starts
before=$(kubelet)

echo "container-runtime-endpoint: $TEST_DIR/none.sock" >config.yaml
kill -USR2 "$(net_pid 1)"
wait_for 60 grep -q "so the reload is refused" node1.log
# The second refusal shows that the first is complete.
kill -USR2 "$(control_of "$(net_pid 1)")"
wait_equal 60 2 grep -c "so the reload is refused" node1.log
kill -KILL "$(control_of "$(net_pid 1)")"
wait_equal 60 2 starts
check_equal "$(kubelet)" "$before"

echo "the peers can have the port that the kubelet API had"
printf '%s\n' 'peer-port: 10250' 'kubelet-port: 10251' >config.yaml
kill -USR2 "$(net_pid 1)"
wait_equal 60 3 starts

echo "an agent compares its addresses with the cluster's networks"
touch agent.yaml
E2E_ROLE=agent KATENA_CONFIG=$TEST_DIR/agent.yaml net_spawn_member 2
wait_for 120 grep -q "agent: ready" node2.log
echo "node-external-ip: fd00::7" >agent.yaml
kill -USR2 "$(net_pid 2)"
wait_for 60 grep -q "the cluster has no such network" node2.log
check_contains "$(<node2.log)" "so the reload is refused"
