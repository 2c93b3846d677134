# Clients see one copy of the data while one of three servers is cut off, loses its packets in one direction, pauses or
# crashes. The exception is a person at the server that is cut off, who is served with a warning.
#
# Tier: long
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
trap net_finish EXIT
net_begin 3
linear_servers 3
LINEAR_OTHERS=(1 2) LINEAR_VICTIMS=(3)
linear_accepted_under_faults_for_all
