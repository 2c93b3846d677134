# The disk of one of two servers stalls and refuses writes, and then an agent's stalls. The rest goes on, and they return with their disks.
#
# Tier: full
# Areas: consensus
. "$ROOT/e2e/lib/faults.sh"
net_begin 3
disk_attach 2
disk_attach 3
for i in 1 2; do net_node_start "$i"; done
wait_equal 60 2 net_acting 1
net_give_busybox 3
net_agent_start 3
connections() { in_net 2 ss -Htn state established '( sport = :6444 or dport = :6444 )' | awk '{ print $3, $4 }' | sort; }
nk 1 create configmap before
before=$(connections)

echo "a server's disk stalls until the other has written without it"
disk_stall 2
for n in 1 2 3 4 5; do nk 1 create configmap "during-$n" --request-timeout 15s; done
wait_for 20 has_problem 1 DiskFailing node2
check_fails "readyz check failed" nk 2 get --raw /readyz --request-timeout 10s
disk_resume 2
wait_for 30 nk 2 get --raw /readyz
nk 2 create configmap after
nk 2 get configmap during-5
NET_COUNT=2 wait_for 30 net_agree
check_equal "$(connections)" "$before"
check_no_output eval "grep -h 'rolled back\|reorg' node1.log node2.log || true"
wait_equal 30 "" problems 1 DiskFailing

echo "it refuses writes for a while"
disk_refuse 2
nk 1 create configmap refused --request-timeout 15s
wait_for 30 has_problem 1 DiskFailing node2
nk 1 create configmap still-refused --request-timeout 15s
disk_accept 2
wait_for 90 nk 2 get configmap still-refused --request-timeout 5s
wait_for 30 nk 2 create configmap accepted --request-timeout 10s
wait_equal 60 "" problems 1 DiskFailing

echo "an agent's disk stalls"
taints() { nk 1 get node node3 -o 'jsonpath={.spec.taints[*].key}'; }
wait_equal 60 "" taints
disk_stall 3
nk 1 create configmap meanwhile
wait_equal 60 node.kubernetes.io/disk-pressure taints
has_problem 1 DiskFailing node3
nk 1 run waits --image katena.local/busybox:1 --command -- sleep 600
nk 1 wait --for=condition=PodScheduled=False pod/waits --timeout 20s
disk_resume 3
nk 1 wait --for=condition=Ready pod/waits --timeout 90s
