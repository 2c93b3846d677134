# Random partitions of two, three and four nodes under the policy Safe, judged by containers and disks.
#
# Tier: long
# Areas: partitions, controllers, volumes
# Tools: elector
ELECTOR=$ROOT/build/tools/elector/elector
. "$ROOT/e2e/workloads/schedule.sh"
schedule_run_sizes Safe
