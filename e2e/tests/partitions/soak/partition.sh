# One partition that outlasts the stock tolerations and failover times, judged by containers and disks.
#
# Tier: release
# Areas: partitions
# Tools: elector
ELECTOR=$ROOT/build/tools/elector/elector STOCK=1 FAULTS=
. "$ROOT/e2e/workloads/schedule.sh"
schedule_run 3 Safe 1
