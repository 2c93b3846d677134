# A server whose idle metered links have failed unnoticed refuses an agent that has a pod which it does not know.
#
# Tier: long
# Areas: agents, partitions
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/metered.sh"
trap net_finish EXIT
NET_OPTIONS=(--control-plane-only)
net_begin 4
net_give_busybox 4
for i in 1 2; do net_node_start "$i"; done
net_node_start 3 --node-label katena.io/metered=true
wait_equal 120 3 net_acting 1
net_agent_start 4
wait_for 120 is_idle 3 1
net_cut "1 2 4" "3 4"
net_who_pod till 4 | nk 1 create -f -
nk 1 wait --for=condition=Ready pod/till --timeout=120s
for i in 1 2; do net_end "$i" KILL; done
wait_contains 120 "10.99.0.3:6443: it is in a minority that does not know all pods" cat node4.log
check_output_lacks "connected to server node3" cat node4.log
