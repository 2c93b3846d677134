# Workloads through one partition of three nodes under the default policy, judged by their containers and disks.
#
# Tier: full
# Areas: partitions, controllers, volumes
SEED=${SEED:-1} FAULTS=
. "$ROOT/e2e/workloads/schedule.sh"
schedule_run 3 Safe 1
