# The operation "upgrade" of combinations.sh, with all workloads.
. "$ROOT/e2e/lib/combinations.sh"
combine upgrade "${ALL_WORKLOADS[@]}"
