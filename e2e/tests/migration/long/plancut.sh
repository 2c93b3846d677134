# In a cut the larger side balances, the smaller one makes no plan, and every program on both goes on, also after the merge.
# Then a policy has a drain move the pod that the plan has brought.
#
# Tier: long
# Areas: migration, partitions
# Tools: criu
. "$ROOT/e2e/lib/moving.sh"
require_criu
moving_begin 3
wait_for 60 "$KATENA" upgrade finish --data-dir "$(net_dir 1)"
counter_start one 16
counter_start two 8
counter_start three 16 '.spec.nodeName = "node3"'
counter_start four 8 '.spec.nodeName = "node3"'
lives() {
    local pod
    for pod in "$@"; do life "$pod" || return; done
}
lasting=(one two three four)
born=$(lives "${lasting[@]}")

policy_apply all '{when: "Balance", notMoreOftenThan: "1h"}'
wait_for 60 nk 3 get movepolicy all
net_cut "1 2" 3
wait_equal 60 2 net_acting 1
wait_equal 60 1 net_acting 3
for i in 1 3; do nk "$i" patch movepolicy all --type merge -p '{"spec": {"notMoreOftenThan": "0s"}}'; done
wait_equal 120 "node2 Succeeded" planned_moves 1 2 3
wait_equal 60 "$born" lives "${lasting[@]}"
check_equal "$(has_plan 3)" 0

for i in 1 3; do nk "$i" delete movepolicy all; done
net_heal
wait_equal 120 1 has_plan 3
wait_equal 60 3 nodes_open
wait_equal 60 "$born" lives "${lasting[@]}"
wait_equal 60 4 counters

policy_apply drains '{mode: "Files"}'
nk 1 drain node2 --force --delete-emptydir-data --timeout 120s
check_equal "$(nk 1 get moves -l katena.io/evicted -o 'jsonpath={.items[*].status.mode}')" Files
wait_equal 60 4 counters
