# Clients see one copy of the data, and no warning, while three servers pause in turn. The pauses range from one that nobody
# notices to one that is longer than a server needs to find that it is cut off.
# PAUSES has their seconds.
#
# Tier: long
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
trap net_finish EXIT
net_begin 3
linear_servers 3

linear_fault_pauses() {
    local seconds victim=0
    for seconds in ${PAUSES:-0.3 0.6 1 2 3 4 5 7 10}; do
        victim=$((victim % 3 + 1))
        linear_choose_victims $victim
        echo "$(date -u +%T.%3N) node $victim pauses for $seconds s"
        signal_all STOP "$(net_pid $victim)"
        sleep "$seconds"
        signal_all CONT "$(net_pid $victim)"
        linear_await_voters "$1"
    done
}

linear_choose_victims 3
LINEAR_FAULTS=(pauses)
linear_accepted_under_faults_for_all -duration 2s -interval 10ms
