# Agents sign the readings of an Oracle that lists them. Others get no vote, also under the name of a listed one.
#
# Tier: full
# Areas: agents, observations
. "$ROOT/e2e/lib/observing.sh"
. "$ROOT/e2e/lib/agents.sh"
net_begin 4
net_behind_router 2
net_give_busybox 1
net_node_start 1
for i in 2 3 4; do net_agent_start $i; done
sensors 10 20 30 850
list() { k patch oracle cellar --type merge -p "spec: {agents: [$1]}" "${@:2}"; }
pods() { k get pods -l katena.io/oracle=cellar -o json | jq -r '[.items[].spec.nodeName] | sort | join(" ")'; }

echo "an Oracle runs on servers, and says that agents could help"
oracle cellar
wait_equal 60 node1 pods
wait_contains 60 "spec.agents" condition oracle/cellar Degraded

echo "listing an agent takes the right to update its Node"
k create role oracles --verb=get,patch --resource=oracles
k create rolebinding oracles --role=oracles --user=tenant
check_fails "requires the verb update on its Node" list '{name: node2}' --as tenant
check_fails "there is no agent node1" list '{name: node1}'
check_fails "with that key" list "{name: node2, key: $(printf 'a%.0s' {1..64})}"
list '{name: node2}, {name: node3}'
wait_equal 60 "node1 node2 node3" pods
wait_equal 120 20 field oracle/cellar .status.value
check_contains "$(katena observations oracle/cellar)" node3=30
check_equal "$(katena observations oracle/cellar -o json | jq '[.items[].witnesses[].member] | all')" true

echo "another machine under a listed name is no witness"
net_agent_power_off 3 TERM
katena node remove node3 --force
mv "$(net_dir 3)" removed
echo 850 >sensors/node3
net_agent_start 3
wait_equal 60 "node1 node2" pods
sensors 11 11 850 850
wait_equal 120 11 field oracle/cellar .status.value
