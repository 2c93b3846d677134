# The operation "removal" of combinations.sh, with all workloads.
#
# Tier: long
# Areas: consensus, volumes, sleep, migration
. "$ROOT/e2e/lib/combinations.sh"
combine removal "${ALL_WORKLOADS[@]}"
