# An agent goes by its server's time, whatever its host's clock says.
#
# Tier: full
# Areas: agents
. "$ROOT/e2e/lib/faults.sh"
net_begin 2
net_node_start 1 --control-plane-only
net_give_busybox 2
clock_attach 2
net_agent_start 2
# runs_on_time NAME: a new pod runs there, and is dated now.
runs_on_time() {
    local age
    nk 1 run "$1" --image katena.local/busybox:1 --command -- sleep 600
    nk 1 wait --for=condition=Ready "pod/$1" --timeout 60s
    age=$(($(date +%s) - $(date -d "$(nk 1 get pod "$1" -o 'jsonpath={.status.startTime}')" +%s)))
    ((age > -5 && age < 70)) || fail "the pod has started $age s ago"
}

echo "its clock jumps ten years ahead"
clock_set 2 $((3660 * 86400))
runs_on_time ahead
wait_for 30 has_problem 1 ClockWrong node2
has_problem 1 ClockWrong " s ahead"

echo "it starts in 1970"
net_end 2 KILL
clock_set 2 $((-$(date +%s) + 60))
net_agent_spawn 2
wait_for 60 has_problem 1 ClockWrong " s behind"
runs_on_time behind

echo "its clock is set"
clock_set 2 0
runs_on_time right
wait_equal 30 "" problems 1 ClockWrong
