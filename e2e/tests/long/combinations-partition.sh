# The operation "partition" of combinations.sh, with all workloads.
. "$ROOT/e2e/combinations.sh"
combine partition "${ALL_WORKLOADS[@]}"
