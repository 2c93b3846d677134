# The operation "partition" of combinations.sh, with all workloads.
#
# Tier: long
# Areas: partitions, volumes, sleep, migration
. "$ROOT/e2e/lib/combinations.sh"
combine partition "${ALL_WORKLOADS[@]}"
