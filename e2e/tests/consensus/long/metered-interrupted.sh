# The link fails while a node fetches a snapshot instead of blocks. It goes on with its own chain, and succeeds later.
#
# Tier: long
# Areas: consensus
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/metered.sh"
trap net_finish EXIT
far_cluster_start
write_maps 3 before 1 300
net_end 3 TERM
rewrite_map 100 30000
nk 1 create configmap last
start_far
wait_for 120 grep 'a snapshot is smaller' "$TEST_DIR/node3.log"
net_cut "1 2" 3
wait_for 150 grep 'catching up without a snapshot' "$TEST_DIR/node3.log"
wait_for 60 nk_inside 3 get configmap before-1
write_maps 3 offline 1 300

net_end 3 TERM # or the next attempt would be in ten minutes
net_heal
start_far
wait_for 300 nk_inside 3 get configmap last
test -d "$(net_dir 3)/chain.outdated"
wait_for 180 nk 1 get configmap before-1 offline-1
