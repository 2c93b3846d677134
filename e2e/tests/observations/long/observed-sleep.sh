# The probes of a ServiceObjective neither keep a workload awake nor report it as down while it is scaled to zero.
#
# Tier: long
# Areas: observations, sleep
. "$ROOT/e2e/lib/observing.sh"
net_begin 1
net_cluster_start
wait_for 60 katena upgrade finish
web_start node1
objective web '{}'
await_state web Met
k annotate deployment web katena.io/idle-after=12s
wait_equal 180 "" k get pods -o name
# A change of the spec has the next observation written.
before=$(field slo/web .status.record.latest.slot)
objective web '{window: "7d"}'
wait_equal 120 true field slo/web ".status.record.latest.slot > $before"
check_no_output k get pods -o name
check_equal "$(in_net 1 curl -sS -m 120 --noproxy '*' "http://$(field service/web .spec.clusterIP)/")" hello
check_equal "$(field slo/web '.status | "\(.current) \(.breaches)"')" "Met null"
