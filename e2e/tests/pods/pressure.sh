# A node that is short of memory, or of process ids, says so and evicts pods, but no critical ones.
#
# Tier: full
# Areas: pods
# Variants: agent
wait_for 60 node_started
node=$(k get nodes -o 'jsonpath={.items[0].metadata.name}')
pod() { # NAME MEMORY [CLASS]
    cat <<Y
---
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  priorityClassName: "${3:-}"
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, 'trap exit TERM; sleep 1000 & wait'], resources: {requests: {memory: $2}}}]
Y
}
{ pod modest 64Mi; pod greedy 1; pod critical 1 system-node-critical; } | k create -f -
k wait --for condition=Ready --timeout 60s pod --all
taints() { k get node "$node" -o 'jsonpath={.spec.taints[*].key}'; }
evicted() { k get events --field-selector reason=Evicted -o json | jq -r '.items | sort_by(.metadata.resourceVersion) | map(.involvedObject.name) | join(" ")'; }
trap node_configure EXIT
node_configure 'eviction-hard: [memory.available<1Ei, pid.available<1G]'
wait_equal 60 'node.kubernetes.io/memory-pressure node.kubernetes.io/pid-pressure' taints
wait_equal 120 'greedy modest' evicted
wait_equal 60 'Running Failed Failed' k get pods -o 'jsonpath={.items[*].status.phase}'
check_contains "$(k get pod greedy -o 'jsonpath={.status.message}')" 'The node was low on resource: memory.'
trap - EXIT
node_configure
wait_equal 60 '' taints
k delete pods --all
