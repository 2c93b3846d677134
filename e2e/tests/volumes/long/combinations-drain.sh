# The operation "drain" of combinations.sh, with all workloads.
. "$ROOT/e2e/lib/combinations.sh"
combine drain "${ALL_WORKLOADS[@]}"
