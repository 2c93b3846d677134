# One workload and one operation of combinations.sh, as SEED draws them. long/combinations-* have every pair.
#
# Tier: full
# Areas: volumes, sleep, migration
. "$ROOT/e2e/lib/combinations.sh"
SEED=${SEED:-53}
workload=${ALL_WORKLOADS[SEED % ${#ALL_WORKLOADS[@]}]}
operation=${ALL_OPERATIONS[SEED / ${#ALL_WORKLOADS[@]} % ${#ALL_OPERATIONS[@]}]}
echo "seed $SEED: $workload, $operation"
combine "$operation" "$workload"
