# The 16th server ends the full mesh. Writes, finality and liveness then travel through other servers.
#
# Tier: full
# Areas: consensus
. "$ROOT/e2e/lib/gossip.sh"
trap net_finish EXIT
net_begin 16
for i in $(seq 15); do net_node_start "$i"; done
wait_equal 120 15 net_acting 15
check_no_output peers 15 .indirect
net_node_start 16
wait_equal 120 16 net_acting 16
wait_for 120 has_few_connections 16

read -r far _ <<<"$(peers 16 .indirect)"
write_final 16 relayed
wait_for 60 nk "$far" get configmap relayed
net_end "$far" KILL
wait_equal 60 15 net_acting 16
