# A metered node behind 64 kbit/s, with 600 ms in each direction. It joins, and catches up from blocks and, once those are
# pruned, from a snapshot, while the others go on writing.
#
# Tier: long
# Areas: consensus
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/metered.sh"
trap net_finish EXIT
net_begin 3
net_far 3 600 64
for i in 1 2; do net_node_start "$i"; done
wait_equal 60 2 net_acting 1
# while_writing COMMAND...
while_writing() {
    local deadline=$((SECONDS + 900))
    until "$@" >/dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || fail "not in time: $*"
        nk 1 --request-timeout 20s annotate --overwrite configmap first-1 "time=$SECONDS" >/dev/null
        sleep 10
    done
}
all_vote() { [ "$(net_acting 1)" = 3 ]; }

write_maps 1 first 300 300
start_far
measure 3 "joining" while_writing all_vote
wait_for 120 nk_inside 3 get configmap first-300

net_end 3 KILL
write_maps 1 large 1 90000
write_maps 1 missed 300 300
start_far
measure 3 "catching up with 300 blocks" while_writing nk_inside 3 get configmap missed-300

net_cut "1 2" 3
write_maps 3 offline 3 300
net_end 3 KILL
net_heal
for i in 1 2; do
    net_end "$i" TERM
    net_node_start "$i" --retention 1s
done
head -c 900000 /dev/zero | tr '\0' x >filler
# Blocks are pruned in whole segments, so this outlasts the one that has the far node's head.
prunes() {
    nk 1 create configmap "filler-$((++fillers))" --from-file=filler
    sleep 1
    [ "$fillers" -ge 8 ] && grep 'pruned segment' "$TEST_DIR/node1.log" && grep 'pruned segment' "$TEST_DIR/node2.log"
}
fillers=0
wait_for 120 prunes
for i in 1 2; do
    net_end "$i" TERM
    net_node_start "$i"
done
start_far
measure 3 "catching up from a snapshot" while_writing nk_inside 3 get configmap "filler-$fillers"
grep 'this node needs a snapshot' "$TEST_DIR/node3.log"
wait_for 180 nk 1 get configmap offline-1 offline-2 offline-3
