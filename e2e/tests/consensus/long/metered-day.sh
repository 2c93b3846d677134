# Stock timers and retention, behind 64 kbit/s and 600 ms. An idle link fails, and both sides go on writing. The far node then
# takes a snapshot, because the blocks would take half an hour. They fill a manifest with headers, as those of a day do.
#
# Tier: long
# Areas: consensus
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/metered.sh"
trap net_finish EXIT
far_cluster_start
nk 1 create configmap shared --from-literal=land=old --from-literal=ship=old
wait_for 60 nk_inside 3 get configmap shared

# Any message, as in the first minutes after a join, reveals the failure sooner.
for attempt in 1 2 3; do
    for i in 1 2; do wait_for 120 is_idle "$i" 3; done
    net_cut "1 2" 3
    measure 3 "noticing the silence" wait_equal 100 2 net_acting 1
    ! grep -E 'it sent nothing for 9[0-9]\.' "$TEST_DIR"/node[123].log || break
    [ "$attempt" -lt 3 ] || fail "no link was silent for 90 s: $(grep 'peer: lost' "$TEST_DIR"/node[123].log)"
    net_heal
    for i in 1 2; do wait_equal 120 3 net_acting "$i"; done
done

write_maps 3 offline 3 300
nk_inside 3 patch configmap shared -p '{"data": {"ship": "new"}}'
nk 1 patch configmap shared -p '{"data": {"land": "new"}}'
rewrite_map 2100 6000
nk 1 create configmap last
net_heal
measure 3 "catching up" wait_for 600 nk_inside 3 get configmap last
[ "$RECEIVED" -lt 4000000 ] || fail "node 3 received too much for a snapshot"
wait_for 180 nk 1 get configmap offline-1 offline-2 offline-3
wait_equal 120 "new new" nk 1 get configmap shared -o 'jsonpath={.data.land} {.data.ship}'
check_equal "$(grep -c 'a snapshot is smaller' "$TEST_DIR/node3.log")" 1
