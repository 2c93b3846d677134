# A running pod goes to another node with its memory, a drain brings it back with its files, and it leaves with nothing.
# One short case of each mode: all others are in long/.
#
# Tier: full
# Areas: migration
# Tools: criu
# Variants: agent
. "$ROOT/e2e/lib/moving.sh"
require_criu
moving_begin 2
counter_start one 4 '.metadata.annotations["katena.io/move"] = "Files"'
born=$(life one)
uid=$(pod_field one .metadata.uid)

check_fails 'pods "none" not found' move pod/none
check_fails "node node1 already runs the pod" move pod/one --to node1 --dry-run

check_contains "$(move pod/one --to node2)" "one moved from node1 to node2 in mode Memory"
wait_equal 60 "$born" life one
tracked=$(criu check --feature mem_dirty_track &>/dev/null && echo true || echo false)
check_equal "$(nk 1 get moves -o json | jq '.items[0].status | .bytesAhead > 0')" "$tracked"

nk 1 drain node2 --force --delete-emptydir-data --timeout 120s
check_equal "$(nk 1 get moves -l katena.io/evicted -o 'jsonpath={.items[0].spec.timeoutSeconds}')" $((120 + 30))
wait_for 60 life one
check_equal "$(pod_field one '.spec.nodeName} {.metadata.uid')" "node1 $uid"
check_counts one

nk 1 uncordon node2
nk 1 exec one -- touch /volume/old
wait_equal 60 2 nodes_open
check_equal "$(move pod/one --mode restart -o json | jq -r '.status | "\(.from) \(.to) \(.mode)"')" "node1 node2 Restart"
wait_equal 60 counts nk 1 exec one -- ls /volume
wait_equal 60 1 counters
