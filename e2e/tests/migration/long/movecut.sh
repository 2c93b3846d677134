# In each phase of a move, the link between the two nodes is cut.
#
# Tier: long
# Areas: migration, partitions
# Tools: criu
. "$ROOT/e2e/lib/moving.sh"
require_criu
moving_begin 2
counter_start one 16
move_despite cut_link Memory Preparing Saving Saved Received Given Waking
move_despite cut_link Files Saved Waking
