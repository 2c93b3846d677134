# What nodes and pods use: kubectl top, and a kubelet's own paths.
#
# Tier: full
# Areas: diagnosis, pods
# Variants: agent
k run busy --image=katena.local/busybox:1 --restart=Never --labels=kind=busy --command -- sh -c 'while :; do :; done'
k run idle --image=katena.local/busybox:1 --restart=Never --command -- sleep 300
k wait --for=condition=Ready pod/busy pod/idle --timeout=60s
node=$("$KUBECTL" get nodes -o 'jsonpath={.items[0].metadata.name}')
check_contains "$("$KUBECTL" top nodes)" "$node"
check_output_lacks "unknown" "$KUBECTL" top nodes

# millicores POD: what it uses of the processors
millicores() { k top pod "$1" --no-headers | awk '{sub("m", "", $2); print $2}'; }
# A loop uses a processor as far as others leave it one; a sleeper uses none.
wait_for 30 sh -c "[ \$($KUBECTL -n $NS top pod busy --no-headers | awk '{print \$2 + 0}') -ge 50 ]"
[ "$(millicores idle)" -lt 50 ] || fail "the sleeper uses $(millicores idle)m"
check_contains "$(k get --raw "/apis/metrics.k8s.io/v1/nodes/$node")" '"apiVersion":"metrics.k8s.io/v1"'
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

# Go's clients follow these without asking whether they are there.
k get --raw "/api/v1/nodes/$node/proxy/stats/summary" | jq -e --arg ns "$NS" '
    [.node, (.pods[] | select(.podRef.namespace == $ns) | ., .containers[])] |
    length == 5 and all(.memory | .usageBytes >= .workingSetBytes and .workingSetBytes > 0 and .rssBytes > 0)'

running() {
    k get --raw "/api/v1/nodes/$node/proxy/runningpods/" |
        jq -r --arg ns "$NS" '[.items[] | select(.metadata.namespace == $ns) | .spec.containers[].name] | sort | join(" ")'
}
check_equal "$(running)" "busy idle"
k delete pod busy --grace-period=1
wait_equal 60 idle running

echo "the host's logs"
[ "$E2E_ROLE" = server ] || return 0 # an agent does not serve its /var/log
mount -t tmpfs none /var/log # of this run alone
trap 'umount -l /var/log' EXIT
mkdir "/var/log/a <b>"
seq 100000 >"/var/log/a <b>/long"
ln -s "a <b>/long" /var/log/inside
ln -s /etc/passwd /var/log/outside
mkfifo /var/log/pipe
logs=/api/v1/nodes/$node/proxy/logs
check_contains "$(k get --raw "$logs")" '<a href="a%20%3Cb%3E/">'
check_contains "$(k get --raw "$logs/a%20%3Cb%3E")" '<a href="long">'
k get --raw "$logs/inside" | cmp - /var/log/inside
for name in outside pipe nothing %2e%2e/%2e%2e/etc/passwd; do check_fails NotFound k get --raw "$logs/$name"; done
check_fails BadRequest k get --raw "$logs/?query=kubelet"
k create clusterrole "$NS-scraper" --verb=get --resource=nodes/proxy
k create clusterrolebinding "$NS-scraper" --clusterrole="$NS-scraper" --user=scraper
wait_contains 60 kubernetes_healthcheck k get --raw "/api/v1/nodes/$node/proxy/metrics/slis" --as=scraper
for path in "$logs/inside" /logs/inside; do check_fails 'cannot get resource "nodes/log"' k get --raw "$path" --as=scraper; done
k delete clusterrole,clusterrolebinding "$NS-scraper"
