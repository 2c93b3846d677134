# The operation "removal" of combinations.sh, with all workloads.
. "$ROOT/e2e/lib/combinations.sh"
combine removal "${ALL_WORKLOADS[@]}"
