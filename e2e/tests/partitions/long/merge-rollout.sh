# Both sides of a partition get the same rollout, as from a GitOps controller on each. Only the minority can run the new
# pod, and the heal leaves it running.
#
# Tier: long
# Areas: partitions, controllers
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 3
net_cluster_start

# deploy I VERSION
deploy() {
    nk "$1" apply --server-side -f - <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web, version: $2}}
    spec:
      nodeSelector: {kubernetes.io/hostname: node3}
      terminationGracePeriodSeconds: 1
      containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "9999"]}]
YAML
}
pods() { nk "$1" get pods -o 'jsonpath={range .items[*]}{.metadata.uid} {.metadata.labels.version} {.status.containerStatuses[0].state}{end}'; }
versions() { nk "$1" get pods -o 'jsonpath={.items[*].metadata.labels.version}'; }

deploy 1 old
nk 1 rollout status deployment/web --timeout 2m
wait_for 60 net_agree
net_cut "1 2" 3
wait_equal 60 minority net_side 3
deploy 3 new
nk 3 rollout status deployment/web --timeout 2m
wait_equal 60 new versions 3
running=$(pods 3)
wait_for 120 nk 1 wait --for condition=Ready=Unknown node/node3
deploy 1 new
wait_contains 60 new versions 1

net_heal
wait_equal 120 new versions 1
nk 1 rollout status deployment/web --timeout 2m
wait_for 60 net_agree
check_equal "$(pods 1)" "$running"
