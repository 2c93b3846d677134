# Three servers behave like one copy of the data although one is 50 ms away, so that the others are a quorum without it.
# They also do while a near one fails.
#
# Tier: long
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
trap net_finish EXIT
net_begin 3
net_far 3 50
linear_servers 3
linear_accepted_for_all -duration 15s -clients 8
LINEAR_OTHERS=(1 3) LINEAR_VICTIMS=(2)
linear_accepted_under_faults_for_all
