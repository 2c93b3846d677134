# Clients see one copy of the data, and no warning, while each of three servers in turn crashes and is away for some time,
# crashes and is started at once, or is restarted in an orderly way.
#
# Tier: long
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
trap net_finish EXIT
net_begin 3
linear_servers 3

linear_fault_crashes() {
    local i
    for i in 1 2 3; do
        linear_choose_victims "$i"
        linear_fault_crash "$1"
        linear_await_voters "$1"
    done
}

# restart_each SIGNAL: the next server goes as soon as the previous one is ready.
restart_each() {
    local i
    for i in 1 2 3 1 2 3; do
        net_end "$i" "$1"
        net_node_start "$i"
    done
}

linear_fault_rolling_crashes() { restart_each KILL; }
linear_fault_rolling_restart() { restart_each TERM; }

linear_choose_victims 3
LINEAR_FAULTS=(crashes rolling_crashes rolling_restart)
linear_accepted_under_faults_for_all -duration 2s
