# Two connected servers behave like one copy of the data, and so do five, where a quorum is more than a writer and one peer.
# They also do while two of the five fail, and for a service account while one of the two fails.
#
# Tier: long
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
trap net_finish EXIT
net_begin 5

echo "2 servers"
linear_servers 2
linear_accepted_for_all -duration 10s
LINEAR_OTHERS=(1) LINEAR_VICTIMS=(2)
linear_accepted_under_faults program -warnings ignore # the other one has no quorum either

echo "5 servers"
linear_servers 5
linear_accepted_for_all -duration 10s
LINEAR_OTHERS=(1 2 3) LINEAR_VICTIMS=(4 5)
linear_accepted_under_faults_for_all
