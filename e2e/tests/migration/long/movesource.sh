# In each phase of a move, the node that a pod leaves is killed.
#
# Tier: long
# Areas: migration
# Tools: criu
. "$ROOT/e2e/lib/moving.sh"
require_criu
moving_begin 2
counter_start one 16
move_despite kill_source Memory Preparing Saving Saved Received Given Waking
move_despite kill_source Files Saved Waking
