# A volume has no copy because its agent was away during the backup. It gets one when the agent is back.
#
# Tier: long
# Areas: backup, agents
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/kept.sh"
backups_configure
net_begin 2
net_give_busybox 2
net_node_start 1
wait_contains 120 "volumes and images are backed up" cat node1.log # the next round is in an hour
KATENA_CONFIG=/dev/null net_agent_start 2
nk 1 create -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Mi}}}}'
run_with 2 writer "echo rows >/data/file" data
gap() { nk 1 get pvc data -o 'jsonpath={.status.conditions[?(@.type=="BackedUp")].message}'; }

net_end 2 TERM
wait_equal 60 "" nk 1 get node node2 -o 'jsonpath={.metadata.annotations.katena\.io/agent-server}'
check_fails "agent node2 is not connected" "$KATENA" backup now --data-dir "$(net_dir 1)"
check_contains "$(gap)" "is not connected"
KATENA_CONFIG=/dev/null net_agent_spawn 2
wait_equal 45 "" gap # a failed round is repeated only after a minute
