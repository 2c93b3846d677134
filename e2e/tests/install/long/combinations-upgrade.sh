# The operation "upgrade" of combinations.sh, with all workloads.
#
# Tier: long
# Areas: install, volumes, sleep, migration
# Tools: katena-newest
. "$ROOT/e2e/lib/combinations.sh"
combine upgrade "${ALL_WORKLOADS[@]}"
