# The operation "drain" of combinations.sh, with all workloads.
#
# Tier: long
# Areas: volumes, sleep, migration
. "$ROOT/e2e/lib/combinations.sh"
combine drain "${ALL_WORKLOADS[@]}"
