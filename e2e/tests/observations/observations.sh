# Three nodes witness a ServiceObjective and an Oracle. One of them is wrong about both, which changes neither.
#
# Tier: full
# Areas: observations
# Variants: tsan
. "$ROOT/e2e/lib/observing.sh"
net_begin 3
net_cluster_start
sensors 21.4 21.50 850
oracle cellar
web_start node1
witness_lies 3
objective web '{}'
await_state web Met
wait_equal 120 21.5 field oracle/cellar .status.value
check_contains "$(katena observations oracle/cellar)" node3=850
check_equal "$(katena observations slo/web -o json | jq '[.items[].witnesses[].member] | all')" true
check_fails "only by the witnesses" k patch oracle cellar --subresource status --type merge -p '{"status": {"value": "5"}}'

rm www/index.html
await_state web Breached
check_equal "$(field slo/web '.status.breaches[-1].nodes[]')" node1
check_contains "$(problems)" ObjectiveBreached
k get slo,oracles
