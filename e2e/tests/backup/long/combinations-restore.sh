# The operation "restore" of combinations.sh, with all workloads.
#
# Tier: long
# Areas: backup, volumes, sleep, migration
. "$ROOT/e2e/lib/combinations.sh"
combine restore "${ALL_WORKLOADS[@]}"
