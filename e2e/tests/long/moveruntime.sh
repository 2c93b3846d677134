# In each phase of a move, both nodes' containerd is killed.
. "$ROOT/e2e/moving.sh"
moving_begin 2
counter_start one 16
if has_criu; then move_despite kill_runtimes Memory Preparing Saving Saved Received Given Waking; fi
move_despite kill_runtimes Files Saved Waking
