# One of two servers is reset while the other goes on. The agent stays with its cluster while that server restarts, and follows the
# reset one when its own is gone for good.
#
# Tier: long
# Areas: agents, consensus
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
net_begin 3
for i in 1 2; do net_node_start "$i"; done
for i in 1 2; do wait_equal 120 2 net_acting "$i"; done
net_agent_start 3
net_end 1 TERM
wait_equal 60 node2 net_agent_server 3
in_net 1 "$KATENA" server --cluster-reset --data-dir "$(net_dir 1)"
net_node_start 1

echo "its server restarts"
net_end 2 TERM
wait_for 60 grep -q "this server has another history" node3.log
net_node_start 2
wait_equal 60 node2 net_agent_server 3

echo "its server is gone"
net_end 2 KILL
wait_equal 90 node1 net_agent_server 3
wait_for 60 nk 1 wait --for=condition=Ready node/node3 --timeout 5s
