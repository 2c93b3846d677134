# The operation "undo" of combinations.sh, with all workloads.
. "$ROOT/e2e/lib/combinations.sh"
combine undo "${ALL_WORKLOADS[@]}"
