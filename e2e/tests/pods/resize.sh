# A pod is resized while it runs, waits for room that another one has, and keeps its size over a restart of the node.
#
# Tier: full
# Areas: pods
# Variants: agent
wait_for 60 node_started
half=$(($(k get nodes -o 'jsonpath={.items[0].status.allocatable.cpu}') * 500 + 10))m
k create -f - <<Y
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  restartPolicy: OnFailure
  containers:
  - &container
    name: stays
    image: katena.local/busybox:1
    command: [sh, -c, 'trap "exit 0" TERM; sleep 1000 & wait']
    resources: {requests: {cpu: 10m, memory: 8Mi}, limits: {memory: 64Mi}}
  - {<<: *container, name: restarts, resizePolicy: [{resourceName: memory, restartPolicy: RestartContainer}]}
---
apiVersion: v1
kind: Pod
metadata: {name: other}
spec: {containers: [{name: c, image: absent, imagePullPolicy: Never, resources: {requests: {cpu: $half}}}]}
Y
resize() { k patch pod p --subresource resize -p "spec: {containers: [{name: $1, resources: {$2}}]}"; }
shown() { k get pod p -o json | jq -r "[.status | (.containerStatuses[] | $1), (.conditions[] | select(.type | test(\"Resize\")) | .reason // .type)] | join(\" \")"; }
limit() { k exec p -c "$1" -- sh -c 'cd /sys/fs/cgroup; cat memory.max 2>/dev/null || cat memory/memory.limit_in_bytes'; }
k wait --for condition=Ready --timeout 60s pod/p

resize stays 'limits: {memory: 96Mi}'
resize restarts 'limits: {memory: 32Mi}'
wait_equal 60 '96Mi 0 32Mi 1' shown '.resources.limits.memory, .restartCount'
check_equal "$(limit stays) $(limit restarts)" "$((96 << 20)) $((32 << 20))"

k exec p -c stays -- dd if=/dev/zero of=/dev/shm/held bs=1M count=24
resize stays 'limits: {memory: 20Mi}'
wait_equal 60 '96Mi 32Mi Error' shown .resources.limits.memory
k exec p -c stays -- rm /dev/shm/held
wait_equal 60 '20Mi 32Mi' shown .resources.limits.memory

resize stays 'requests: {cpu: 10000}'
wait_equal 60 '10m 10m Infeasible' shown .allocatedResources.cpu
node_end TERM
node_start
k wait --for condition=PodScheduled --timeout 60s pod/other
resize stays "requests: {cpu: $half}"
wait_equal 60 '10m 10m Deferred' shown .allocatedResources.cpu
k delete pod other
wait_equal 60 "$half 0 10m 1" shown '.resources.requests.cpu, .restartCount'
k delete pod p
