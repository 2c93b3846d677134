# A node that has stood still gives no Lease away until it has had time to hear the others (docs/internals/leases.md).
#
# Tier: long
# Areas: node, consensus
trap 'kill -CONT "$(member_pid 1)" "$(member_pid 2)" || true; members_finish' EXIT
member_start 1 --partition-policy Available # under Safe, half of the nodes would never get it
member_join 2 1
PIDS="$(member_pid 1) $(member_pid 2)" KUBECTL=$KUBECTL python3 -B "$ROOT/e2e/clients/leases.py" thawed "$(member_dir 1)/kubeconfig"
