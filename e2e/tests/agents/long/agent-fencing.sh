# Under Strict, with stock timers: the stateful pod of an unreachable agent is replaced only if the agent has confirmed that it
# fences it, and then never runs twice.
#
# Tier: long
# Areas: agents, partitions
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/workloads/manifests.sh"
trap net_finish EXIT
TOLERATION=10
NET_OPTIONS=(--disable ingress)
mkdir -m 777 shared
cp "$ROOT/e2e/workloads/container.sh" shared/
net_begin 3
net_behind_router 2
net_give_busybox 1
net_node_start 1 --partition-policy Strict
for i in 2 3; do net_agent_start $i; done

# running APP: the nodes on which it has started and not stopped.
running() { awk -v app="$1" '$4 == app { n[$6] += ($2 == "start") - ($2 == "stop") } END { for (k in n) if (n[k]) print k }' shared/records | sort | xargs; }
# shellcheck disable=SC2016 # awk's fields
check_never_two() { check_no_output awk '$2 == "start" && n[$4]++ { print } $2 == "stop" { n[$4]-- }' shared/records; }
confirmed() { nk 1 get pod "$1-0" -o 'jsonpath={.status.conditions[?(@.type=="katena.io/FencedWhenUnreachable")].message}'; }
start() {
    workload StatefulSet "$1" "$(pod_spec serve "prefer($2)")" | nk 1 create -f -
    wait_equal 120 "node$2" running "$1"
}
start fenced 2
start plain 3
nk 1 label node node2 katena.io/fencing=true
wait_equal 60 node2 confirmed fenced

echo "a partition: a label that the agent has not seen changes nothing"
net_cut 1
nk 1 label node node3 katena.io/fencing=true
wait_equal 300 node1 running fenced
check_never_two
check_equal "$(running plain) $(nk 1 get pod plain-0 -o 'jsonpath={.spec.nodeName}')" "node3 node3"
net_heal
wait_equal 120 node3 confirmed plain
nk 1 wait --for=condition=Ready node/node2 --timeout 120s
check_equal "$(running fenced), $(running plain)" "node1, node3"

echo "the agent is killed, and its watchdog stops the pod"
nk 1 cordon node2
net_end 3 KILL
wait_equal 300 node1 running plain
net_agent_spawn 3
nk 1 wait --for=condition=Ready node/node3 --timeout 120s
check_never_two

echo "without the label the agent withdraws its confirmation, and keeps its pod offline"
start last 3
wait_equal 60 node3 confirmed last
nk 1 label node node3 katena.io/fencing-
wait_equal 60 "" confirmed last
net_cut "1 2"
workload Deployment web "$(pod_spec serve '.nodeName = "node3"')" | nk 1 create -f -
wait_for 300 eval "nk 1 get pods -l app=web -o json | jq -e 'any(.items[]; .metadata.deletionTimestamp) or (.items | length > 1)'"
check_equal "$(running last)" node3
check_never_two
