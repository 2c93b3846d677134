# A merge brings results, not steps: finished Jobs do not come back, and a namespace that was created again keeps its data.
#
# Tier: full
# Areas: partitions
. "$ROOT/e2e/lib/suspicion.sh"
cluster 3
marks=$TEST_DIR/marks
mkdir -m 777 "$marks"
STAYS='.tolerations = [{operator: "Exists"}] | .nodeSelector = {"kubernetes.io/hostname": "node3"}'

install_shop() {
    nk "$1" create namespace shop
    workload StatefulSet db 3 "$STAYS"' | .containers[0].volumeMounts = [{name: "data", mountPath: "/data"}]' |
        jq '.spec.volumeClaimTemplates = [{metadata: {name: "data"},
              spec: {storageClassName: "local-path", accessModes: ["ReadWriteOnce"], resources: {requests: {storage: "1Gi"}}}}]' |
        nk "$1" -n shop create -f -
    wait_for 120 nk "$1" -n shop wait --for=condition=Ready pod/db-0 --timeout=5s
}
job() {
    jq -n --arg name "$1" --arg marks "$marks" '{apiVersion: "batch/v1", kind: "Job", metadata: {name: $name},
      spec: {ttlSecondsAfterFinished: 0, template: {spec: {restartPolicy: "Never", volumes: [{name: "m", hostPath: {path: $marks}}],
        containers: [{name: "c", image: "katena.local/busybox:1", command: ["sh", "-c", "echo \($name) >>/m/runs"],
          volumeMounts: [{name: "m", mountPath: "/m"}]}]}}}}'
}
shop() { nk "$1" -n shop get ns/shop sts/db pvc/data-db-0 sa/default cm/kube-root-ca.crt pod/db-0 -o json |
    jq -c '.items[] | [.metadata.uid, .metadata.deletionTimestamp, .spec.volumeName, .status.containerStatuses[0].containerID]'; }
merged() { nk 3 get --raw /katena/v1/status | jq -e '.orphans == 0 and .live == .validators' && net_agree; }

install_shop 1
wait_for 60 net_agree
"$KUBECTL" --kubeconfig "$(net_config 1)" get --raw '/apis/batch/v1/jobs?watch=1' >seen-jobs &
jobs_watch=$!
"$KUBECTL" --kubeconfig "$(net_config 1)" get --raw '/api/v1/namespaces/default/pods?watch=1' >seen-pods &
pods_watch=$!

net_cut "1 2" 3
wait_equal 60 1 net_acting 3
nk 1 -n shop create configmap order
for name in a b c; do job "$name"; done | nk 3 create -f -
nk 3 delete namespace shop --timeout=120s
install_shop 3
nk 3 -n shop exec db-0 -- sh -c 'echo order >/data/orders'
wait_equal 120 "" nk 3 get jobs,pods -o name
before=$(shop 3)

net_heal
wait_for 120 merged
job last | jq 'del(.spec.ttlSecondsAfterFinished)' | nk 1 create -f -
wait_for 120 grep -q '"type":"Complete"' seen-jobs
kill "$jobs_watch" "$pods_watch"
check_equal "$(jq -r .object.metadata.name seen-jobs | sort -u)" last
check_equal "$(jq -r '.object.metadata.labels["job-name"]' seen-pods | sort -u)" last
check_equal "$(sort "$marks/runs" | xargs)" "a b c last"
check_equal "$(shop 1)" "$before"
check_equal "$(nk 1 -n shop exec db-0 -- cat /data/orders)" order
check_fails NotFound nk 1 -n shop get configmap order
check_equal "$(nk 1 get conflicts -A -o json | jq -r '.items[] | .object.name + ": " + .reason')" "order: its namespace was deleted"
