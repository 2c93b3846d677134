# The dashboard migrates a pod, and drains a node against a disruption budget. SCREENSHOTS=DIR keeps pictures.
#
# Tier: full
# Areas: dashboard, migration
# Tools: chromium, criu
. "$ROOT/e2e/lib/page.sh"
. "$ROOT/e2e/lib/moving.sh"
moving_begin 2
counter_start traveller 1 '.metadata.annotations["katena.io/move"] = "Files"'
uid=$(pod_field traveller .metadata.uid)
nk 1 cordon node1
for workload in Deployment/guarded DaemonSet/agent; do
    nk 1 create -f - <<EOF
apiVersion: apps/v1
kind: ${workload%/*}
metadata: {name: ${workload#*/}}
spec:
  selector: {matchLabels: {app: ${workload#*/}}}
  template:
    metadata: {labels: {app: ${workload#*/}}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: c, image: "katena.local/counter:1", command: [sleep, "3600"], resources: {requests: {cpu: 125m}}}]
EOF
    nk 1 rollout status "$workload" --timeout=90s
done
nk 1 create poddisruptionbudget guarded --selector=app=guarded --min-available=1

KUBECONFIG=$(net_dir 1)/kubeconfig NS=default browse nodes

wait_for 60 life traveller
check_equal "$(pod_field traveller '.spec.nodeName} {.metadata.uid')" "node1 $uid"
check_counts traveller
