# The basics with Debian's own kubectl 1.20.
#
# Tier: full
# Areas: api
# Tools: kubectl-old
k20() { "$TOOLS/kubectl-1.20" -n "$NS" --cache-dir="$TEST_DIR/cache" "$@"; }
k20 create configmap old --from-literal=a=b
check_contains "$(k20 get configmaps)" "old"
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: applied}\ndata: {x: "1"}\n' >c.yaml
check_contains "$(k20 apply -f c.yaml)" "configmap/applied created"
check_contains "$(k20 apply -f c.yaml)" "unchanged"
k20 create deployment web --image=katena.local/nginx:1
k20 rollout status deployment/web --timeout=60s
check_contains "$(k20 get pods -o wide)" "Running"
pod=$(k20 get pods -l app=web -o 'jsonpath={.items[0].metadata.name}')
check_equal "$(k20 exec "$pod" -- echo hello)" hello
wait_contains 30 "ScalingReplicaSet" k20 describe deployment web
k20 delete deployment web

# It evicts as policy/v1beta1.
k20 run one --image=katena.local/busybox:1 --restart=Never -- sleep inf
k wait pod/one --for=condition=Ready --timeout=60s
node=$(k get pod one -o 'jsonpath={.spec.nodeName}')
check_contains "$(k20 drain "$node" --force --ignore-daemonsets --pod-selector=run=one --grace-period=1 2>&1)" "evicted"
k uncordon "$node"
