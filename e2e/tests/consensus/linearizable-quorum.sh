# A person sees one copy of the data, and no warning, while one of three servers crashes and then another one pauses. The
# clients use each of them from the moment at which it is back. CLIENTS=program runs it for a service account.
#
# Tier: full
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
trap net_finish EXIT
net_begin 3
linear_servers 3

linear_fault_crash_and_pause() {
    linear_fault_crash "$1"
    linear_await_voters "$1"
    linear_choose_victims 1
    linear_fault_pause "$1"
}

linear_choose_victims 3
LINEAR_FAULTS=(crash_and_pause)
CLIENTS=${CLIENTS:-person} linear_accepted_under_faults_for_all -duration 1s -interval 60ms
