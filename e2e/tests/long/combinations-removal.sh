# The operation "removal" of combinations.sh, with all workloads.
. "$ROOT/e2e/combinations.sh"
combine removal "${ALL_WORKLOADS[@]}"
