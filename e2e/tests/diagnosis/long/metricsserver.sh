# metrics-server, by its chart with its own arguments, takes the place of the built-in metrics on two running nodes: it
# believes their certificates, and kubectl top and an autoscaler get what it has scraped. Then the built-in ones come back.
#
# Tier: release
# Areas: diagnosis
# Tools: replacements
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/replacing.sh"
replacing_begin 2 metrics-server
replacing_start
for i in 1 2; do net_who_pod "pod$i" "$i"; done | nk 1 create -f -
nk 1 create deployment web --image katena.local/busybox:1 -- sh -c 'trap exit TERM; sleep 3000 & wait'
# measured I nodes|pods: the names of those of which node I tells some memory.
measured() { nk "$1" top "${@:2}" --no-headers | awk '/ [0-9]+m .* [0-9]+Mi/ && $1 !~ /^web/ { print $1 }' | xargs; }
all_measured() {
    for i in 1 2; do
        wait_equal 180 'node1 node2' measured "$i" nodes
        wait_equal 180 'pod1 pod2' measured "$i" pods
    done
}
# scales COUNT
scales() {
    nk 1 apply -f - <<Y
{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: web},
 spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, maxReplicas: $1,
  metrics: [{type: Resource, resource: {name: memory, target: {type: AverageValue, averageValue: 1Ki}}}]}}
Y
    wait_equal 180 "$1" nk 1 get deployment web -o 'jsonpath={.status.readyReplicas}'
}
served_by() { nk 1 get apiservice v1beta1.metrics.k8s.io --no-headers | awk '{ print $2, $3 }'; }
all_measured

replacing_configure 'disable: [metrics]'
check_fails 'not available' nk 1 top nodes
replacing_helm install metrics-server "$REPLACEMENTS/metrics-server/charts/metrics-server" -n kube-system --wait --timeout 10m \
    --set image.repository=katena.local/metrics-server --set-string image.tag=1 \
    --set readinessProbe.timeoutSeconds=30,livenessProbe.timeoutSeconds=30
wait_equal 120 'kube-system/metrics-server True' served_by
all_measured
check_fails 'cannot list resource "pods" in API group "metrics.k8s.io"' nk 2 top pods --as nobody
scales 2

echo "the built-in ones again: the APIService has their place until it goes"
replacing_configure
all_measured
check_equal "$(served_by)" 'kube-system/metrics-server True'
replacing_helm uninstall metrics-server -n kube-system --wait
wait_equal 120 '' nk 1 get pods -n kube-system -o name --ignore-not-found
all_measured
scales 3
