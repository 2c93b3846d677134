# The operation "upgrade" of combinations.sh, with all workloads.
. "$ROOT/e2e/combinations.sh"
combine upgrade "${ALL_WORKLOADS[@]}"
