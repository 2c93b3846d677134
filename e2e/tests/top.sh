# What nodes and pods use: kubectl top.
k run busy --image=katena.local/busybox:1 --restart=Never --labels=kind=busy --command -- sh -c 'while :; do :; done'
k run idle --image=katena.local/busybox:1 --restart=Never --command -- sleep 300
k wait --for=condition=Ready pod/busy pod/idle --timeout=60s
node=$("$KUBECTL" get nodes -o 'jsonpath={.items[0].metadata.name}')
check_contains "$("$KUBECTL" top nodes)" "$node"
check_lacks "$("$KUBECTL" top nodes)" "unknown"

# millicores POD: what it uses of the processors
millicores() { k top pod "$1" --no-headers | awk '{sub("m", "", $2); print $2}'; }
# A loop uses a processor as far as others leave it one; a sleeper uses none.
wait_for 30 sh -c "[ \$($KUBECTL -n $NS top pod busy --no-headers | awk '{print \$2 + 0}') -ge 50 ]"
[ "$(millicores idle)" -lt 50 ] || fail "the sleeper uses $(millicores idle)m"
check_contains "$(k top pods --containers)" "idle"
check_equal "$(k top pods -l kind=busy --no-headers | awk '{print $1}')" busy
check_contains "$("$KUBECTL" top pods -A)" "$NS"
check_fails 'not found' k top pod nobody
check_fails 'cannot list resource "pods" in API group "metrics.k8s.io"' k top pods --as=nobody
check_equal "$(k auth can-i list pods.metrics.k8s.io --as=nobody || true)" no

# As metrics-server asks a kubelet.
check_fails 'cannot get resource "nodes/metrics"' k get --raw /metrics/resource --as=nobody
k get --raw "/api/v1/nodes/$node/proxy/metrics/resource" >scraped
grep -E "^container_cpu_usage_seconds_total\{container=.busy.,namespace=.$NS.,pod=.busy.\} [0-9.]*[1-9]0* [0-9]{13}$" scraped
grep -E '^node_memory_working_set_bytes [1-9][0-9]+ [0-9]{13}$' scraped
