# Random partitions of two, three and four nodes under the policy Safe, judged by containers and disks.
ELECTOR=$ROOT/build/tools/elector/elector
. "$ROOT/e2e/workloads/schedule.sh"
schedule_run_sizes Safe
