# With chargeUsage, a pod pays for what it uses above its requests, on a server and on an agent. Downtime is deducted.
#
# Tier: full
# Areas: billing, agents
# Variants: tsan
. "$ROOT/e2e/lib/metering.sh"
. "$ROOT/e2e/lib/agent_access.sh"
metering_begin 2
tenant small node1 1 'requests: {memory: 16Mi, cpu: 10m}'
tenant large node2 200 ''

echo "without chargeUsage, nothing is recorded"
wait_for 60 figure large '.podHours * 0.0036 > 6'
figure large '.charged == 0 and (has("excessCharged") | not)'
check_output_lacks billing-usage k get nodes -o json

echo "200 MiB without a request cost more than a request of 16 MiB"
k label node node2 mistake=yes
set_prices 'chargeUsage: true'
wait_for 60 holds '.rows | INDEX(.namespace) | .large.charged > .small.charged and .small.charged > 0' usage
figure large '.charged == .excessCharged'
figure small '(.excessGibHours // 0) == 0'
check_contains "$(usage)" EXCESS-CHARGED

echo "the CPU time is that of the cgroup"
tenant busy node1 1 ''
compute busy
wait_for 60 is_near busy '.excessCpuHours * 0.0036' "$(cpu_seconds busy)"

echo "a node reports only for itself, and for its own tenants"
agent_copy 2
record='katena.io/billing-usage={"sequence": 9999, "namespaces": {"small": {"cpuMillis": 1}}}'
check_fails Forbidden as_agent 1 annotate --overwrite node node1 "$record"
check_fails "of which it has no pod" as_agent 1 annotate --overwrite node node2 "$record"
check_fails Forbidden as_agent 1 annotate node node2 'katena.io/billing-correction={}'
check_fails "only the node itself" k annotate --overwrite node node2 "$record"
"$KATENA" undo node/node2 --yes --data-dir "$(net_dir 1)" # leaves the later records alone
check_output_lacks mistake k get node node2 --show-labels

echo "the server is off with its containers, while those of the agent run on"
net_end 2 KILL
net_end 1 TERM
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
sleep 2 # downtime counts in whole seconds
net_node_start 1
net_agent_start 2
wait_for 60 figure small '.downtime > 0'
wait_for 60 figure large ".charged > $(figure large .charged)"
check_output_lacks billing-downtime k get node node2 -o json

echo "the bill can be verified, and the end of billing ends the reports"
k delete pricelist default
wait_for 60 holds '.items[-1].closed' k get statements
usage --verify
usage -n large -o json >bill.json
usage --verify bill.json
for i in 1 2; do wait_for 60 test ! -e "$(net_dir $i)/billing.json"; done
