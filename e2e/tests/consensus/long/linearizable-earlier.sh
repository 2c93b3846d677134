# The check of linearizable-quorum can fail: it rejects what 0.11.0 answers a person while one server at a time stalls or crashes.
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

# A stale answer takes a request at the right moment, so one history may not have any.
for round in 1 2 3 4 5; do
    rm -f repaired
    linear_check "${LINEAR_ADMIN[@]}" -faults -warnings ignore -timeout 15s -until repaired -duration 1s -interval 20ms >verdict 2>&1 &
    checker=$!
    for fault in pause crash; do
        linear_choose_victims $((round % 3 + 1))
        linear_await_writes
        "linear_fault_$fault" 3
        linear_await_voters 3
    done
    touch repaired
    wait $checker || break
done
check_contains "$(cat verdict)" "is not linearizable"
echo "rejected in round $round"
