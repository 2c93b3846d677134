# Clients see one copy of the data while one of three servers is cut off, loses its packets in one direction, pauses or
# crashes: a service account through all servers, and a person through the other two.
#
# Tier: long
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
trap net_finish EXIT
net_begin 3
linear_servers 3
LINEAR_OTHERS=(1 2) LINEAR_VICTIMS=(3)
linear_accepted_under_faults "${LINEAR_PROGRAM[@]}"
linear_accepted_under_faults "${LINEAR_ADMIN[@]}" -minority 3
