# A busy node, an idle one and a policy: a plan in the chain moves one of two pods, and its budget is charged.
#
# Tier: full
# Areas: migration
# Tools: criu
. "$ROOT/e2e/lib/moving.sh"
moving_begin 2
counter_start one 16
counter_start two 8
nk 1 create poddisruptionbudget both --selector app --min-available 1

policy_apply all '{when: "Never"}'
check_fails "the MovePolicy all forbids migrating the pod" move pod/one
check_contains "$(policy_apply all '{zones: ["north"]}' 2>&1)" "no node has the label"
check_fails "node node2 is not in a zone of the MovePolicy all" move pod/one --to node2
nk 1 create role policies --verb get,create --resource movepolicies
nk 1 create rolebinding policies --role policies --user ana
check_fails "requires permission to delete all pods" policy_apply hers '{}' --as ana

check_no_output planned_moves 1 2
policy_apply all '{when: "Balance", mode: "Files", notMoreOftenThan: "0s"}'
wait_equal 120 "node2 Succeeded" planned_moves 1 2
wait_equal 60 1 has_plan 2
"$KATENA" chain verify --data-dir "$(net_dir 2)"
check_contains "$("$KATENA" chain log --oneline --user system:kube-balance --data-dir "$(net_dir 1)")" both

nk 1 wait --timeout 60s --for 'jsonpath={.status.disruptionsAllowed}=1' poddisruptionbudget/both
