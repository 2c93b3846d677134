# A DaemonSet by kubectl: a pod on the node, update, history, undo, restart, and a drain that leaves it alone.
#
# Tier: full
# Areas: controllers
# Variants: agent
k apply -f - <<'YAML'
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: log}
spec:
  selector: {matchLabels: {app: log}}
  template:
    metadata: {labels: {app: log}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, inf]}]
YAML
# A node that has just begun is not ready, and wants no pod yet: that is a rollout to no node.
wait_equal 30 1 k get ds log -o 'jsonpath={.status.desiredNumberScheduled}'
k rollout status ds/log --timeout=60s
check_contains "$(k get ds log)" "NODE SELECTOR"
wait_equal 10 SuccessfulCreate k get events --field-selector involvedObject.kind=DaemonSet -o 'jsonpath={.items[*].reason}'
check_contains "$(k describe ds log)" "SuccessfulCreate"

k set env ds/log COLOR=green
k rollout status ds/log --timeout=60s
check_equal "$(k get pods -l app=log -o 'jsonpath={.items[*].spec.containers[0].env[0].value}')" "green"
check_equal "$(k rollout history ds/log | grep -c '^[0-9]')" 2
check_contains "$(k rollout history ds/log --revision=2)" "green"
check_contains "$(k rollout undo ds/log --to-revision=2)" "skipped rollback"
k rollout undo ds/log
k rollout status ds/log --timeout=60s
check_no_output k get pods -l app=log -o 'jsonpath={.items[*].spec.containers[0].env}'
k rollout restart ds/log
k rollout status ds/log --timeout=60s

node=$(k get pods -l app=log -o 'jsonpath={.items[0].spec.nodeName}')
pod=$(k get pods -l app=log -o name)
k drain "$node" --ignore-daemonsets --pod-selector=app=log
check_equal "$(k get pods -l app=log -o name)" "$pod"
k delete "$pod"
k rollout status ds/log --timeout=60s
k uncordon "$node"
k delete ds log
wait_equal 30 "" k get pods,controllerrevisions -l app=log -o name
