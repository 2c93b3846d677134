# The operation "rotation" of combinations.sh, with all workloads.
. "$ROOT/e2e/lib/combinations.sh"
combine rotation "${ALL_WORKLOADS[@]}"
