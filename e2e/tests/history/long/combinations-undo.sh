# The operation "undo" of combinations.sh, with all workloads.
#
# Tier: long
# Areas: history, volumes, sleep, migration
. "$ROOT/e2e/lib/combinations.sh"
combine undo "${ALL_WORKLOADS[@]}"
