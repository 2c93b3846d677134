# Pods migrate to, from and between agents, one of them behind NAT, as far as the administrator has allowed that.
#
# Tier: long
# Areas: agents, migration
# Tools: criu
. "$ROOT/e2e/lib/moving.sh"
. "$ROOT/e2e/lib/agents.sh"
require_criu
moving_begin 3 "" 1
net_behind_router 2
for i in 2 3; do net_agent_start $i; done
wait_equal 120 3 nodes_open
live_nodes() { net_nodes 1 | jq '[.items[], .agents[] | select(.live)] | length'; }
allow() { nk 1 label node "$1" "katena.io/allow-$2=true"; }
nk 1 create secret generic word --from-literal word=secret
counter_start one 64 '.metadata.annotations["katena.io/move"] = "Auto" | .spec.volumes += [{name: "s", secret: {secretName: "word"}}]
    | .spec.containers[0].volumeMounts += [{name: "s", mountPath: "/secret"}]'
born=$(life one)

echo "an agent gets a pod's memory and files only with the label"
check_fails "without the label katena.io/allow-migration" move pod/one --to node2
check_fails "without the label katena.io/allow-migration" move pod/one --to node2 --mode files
allow node2 migration
check_fails "only be kept between servers" move pod/one --to node2 --connections keep
check_contains "$(move pod/one --to node2)" "one moved from node1 to node2 in mode Memory"
wait_equal 60 "$born" life one
check_equal "$(nk 1 exec one -- cat /secret/word)" secret

echo "between agents"
allow node3 migration
check_contains "$(move pod/one --to node3)" "one moved from node2 to node3 in mode Memory"
wait_equal 60 "$born" life one
wait_equal 60 0 net_agent_cached 2 secrets

echo "a pod that has migrated starts after a reboot without a server"
counter_start two 1 '.spec.restartPolicy = "Always" | .spec.containers[0].command = ["counter", "1", "127.0.0.1"]'
move pod/two --to node2 --mode files
wait_for 60 life two
net_end 1 TERM
net_agent_power_off 2 TERM
wait_equal 60 1 counters
net_agent_spawn 2
wait_equal 120 2 counters
net_node_start 1
wait_equal 120 3 live_nodes
nk 1 delete pod two --grace-period 1

echo "a drain takes it off an agent without the label, with its files only"
nk 1 label node node2 node3 katena.io/allow-migration-
nk 1 drain node3 --force --delete-emptydir-data --timeout 120s
check_equal "$(nk 1 get moves -l katena.io/evicted -o 'jsonpath={.items[0].status.mode} {.items[0].status.to}')" "Files node1"
wait_for 60 life one
check_counts one
wait_equal 60 1 counters
