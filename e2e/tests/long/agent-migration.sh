# Pods migrate to, from and between agents, one of them behind NAT, as far as the administrator has allowed that.
. "$ROOT/e2e/moving.sh"
. "$ROOT/e2e/agents.sh"
require_criu
moving_begin 3 "" 1
net_behind_router 2
for i in 2 3; do net_agent_start $i; done
wait_equal 120 3 nodes_open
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

echo "a drain takes it off an agent without the label, with its files only"
nk 1 label node node2 node3 katena.io/allow-migration-
nk 1 drain node3 --force --delete-emptydir-data --timeout 120s
check_equal "$(nk 1 get moves -l katena.io/evicted -o 'jsonpath={.items[0].status.mode} {.items[0].status.to}')" "Files node1"
wait_for 60 life one
check_counts one
wait_equal 60 1 counters
