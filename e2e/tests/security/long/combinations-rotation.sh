# The operation "rotation" of combinations.sh, with all workloads.
#
# Tier: long
# Areas: security, volumes, sleep, migration
. "$ROOT/e2e/lib/combinations.sh"
combine rotation "${ALL_WORKLOADS[@]}"
