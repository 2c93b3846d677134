# Three connected servers behave like one copy of the data, for a service account that changes the server with each request.
#
# Tier: full
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability.sh"
trap net_finish EXIT
net_begin 3
linear_servers 3
linear_accepted "${LINEAR_PROGRAM[@]}" -duration 5s
