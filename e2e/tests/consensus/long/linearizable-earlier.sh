# The check of linearizable-quorum can fail: it rejects what 0.11.0 answers a person while one server at a time crashes.
#
# Tier: long
# Areas: consensus, api
# Tools: katena-0.11.0, linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
KATENA=$(release_build "$RELEASE_STALE_STARTS")
net_begin 3
linear_servers 3

check_fails "is not linearizable" linear_check "${LINEAR_ADMIN[@]}" -faults -warnings ignore -timeout 15s -until repaired \
    -duration 1s -interval 20ms &
checker=$!
for victim in 3 2 1; do
    linear_choose_victims $victim
    linear_await_writes
    linear_fault_crash 3
    linear_await_voters 3
done
touch repaired
wait $checker
