# A disruption budget by kubectl: a drain waits for it, and goes on when it allows more.
#
# Tier: full
# Areas: controllers
k apply -f - <<'YAML'
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 2
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, inf]}]
YAML
k create pdb web --selector=app=web --min-available=1
k rollout status deployment/web --timeout=60s
wait_equal 30 1 k get pdb web -o 'jsonpath={.status.disruptionsAllowed}'
check_contains "$(k get pdb web)" "N/A"
check_contains "$(k describe pdb web)" "Min available:"

node=$(k get pods -l app=web -o 'jsonpath={.items[0].spec.nodeName}')
k drain "$node" --ignore-daemonsets --pod-selector=app=web --timeout=90s >"$E2E_DIR/drain" 2>&1 &
drain=$!
wait_equal 30 1 grep -m1 -c "violate the pod's disruption budget" "$E2E_DIR/drain"
running() { k get pods -l app=web --field-selector=status.phase=Running -o name | wc -l; }
wait_equal 30 1 running
k patch pdb web -p '{"spec":{"minAvailable":0}}'
wait "$drain"
check_contains "$(cat "$E2E_DIR/drain")" "drained"
k uncordon "$node"
k rollout status deployment/web --timeout=60s
k delete deployment,pdb web
