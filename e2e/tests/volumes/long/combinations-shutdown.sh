# The operation "shutdown" of combinations.sh, with all workloads.
. "$ROOT/e2e/lib/combinations.sh"
combine shutdown "${ALL_WORKLOADS[@]}"
