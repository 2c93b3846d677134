# The operation "partition" of combinations.sh, with all workloads.
. "$ROOT/e2e/lib/combinations.sh"
combine partition "${ALL_WORKLOADS[@]}"
