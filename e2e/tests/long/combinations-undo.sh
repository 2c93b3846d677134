# The operation "undo" of combinations.sh, with all workloads.
. "$ROOT/e2e/combinations.sh"
combine undo "${ALL_WORKLOADS[@]}"
