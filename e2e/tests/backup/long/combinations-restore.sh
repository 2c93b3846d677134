# The operation "restore" of combinations.sh, with all workloads.
. "$ROOT/e2e/lib/combinations.sh"
combine restore "${ALL_WORKLOADS[@]}"
