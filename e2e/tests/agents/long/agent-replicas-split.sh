# With stock timings, a partition separates a volume's server 2 from server 1 and agent 3, which has the only replica.
#
# Tier: long
# Areas: agents, volumes, partitions
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/kept.sh"
NET_OPTIONS=()
net_begin 3
for i in 1 2; do net_give_busybox $i; done
net_node_start 1 --disable storage
net_node_start 2
wait_equal 120 2 net_acting 1
CLASS=kept kept_set katena.local/busybox:1 70 "exec sleep 3000"
wait_equal 120 2 runs_on 1
net_agent_start 3
in_db 1 "seq 100 >/data/rows"
nk 1 label node node3 katena.io/allow-replicas=true
nk 1 wait --for=condition=Kept pvc/data-db-0 --timeout 120s

echo "the volume fails over from the agent's replica"
net_cut "1 3" 2
wait_equal 60 witness net_side 1 # a server that stops before that waits for the other
net_end 1 TERM
net_node_start 1
wait_equal 600 1 runs_on 1
check_equal "$(in_db 1 "wc -l </data/rows")" 100

echo "after the merge, the side with more changes has the volume, and the other's data is retained"
in_db 1 "seq 5000 >>/data/rows"
in_db 2 "echo alone >/data/note"
net_heal
wait_equal 240 alone left_file 1 2 note
wait_equal 120 5100 in_db 1 "wc -l </data/rows"
