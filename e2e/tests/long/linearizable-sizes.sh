# Two connected servers behave like one copy of the data, and so do five, where a quorum is more than a writer and one peer.
. "$ROOT/e2e/linearizability.sh"
trap net_finish EXIT
net_begin 5
for count in 2 5; do
    echo "$count servers"
    linear_servers $count
    linear_accepted_for_all -duration 10s
done
