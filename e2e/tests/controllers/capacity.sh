# What katena capacity foretells is what the scheduler and the controllers do: with a manifest, and when a node is lost.
# These nodes have no kubelets; long/apps.sh stops a real one.
#
# Tier: full
# Areas: controllers
trap members_finish EXIT
member_start 1 --node-monitor-grace-period 1h
capacity() { mkatena 1 capacity "$@"; }
node_of() { # NAME MEMORY
    echo "---
{apiVersion: v1, kind: Node, metadata: {name: $1, labels: {host: $1, kubernetes.io/hostname: $1}},
 status: {declaredFeatures: [VolumeCopies], allocatable: {cpu: 4, memory: $2, pods: 20}, conditions: [{type: Ready, status: 'True'}]}}"
}
workload() { # KIND NAME MEMORY SPEC POD_SPEC
    echo "---
{apiVersion: apps/v1, kind: $1, metadata: {name: $2}, spec: {selector: {matchLabels: {app: $2}}, template: {metadata: {labels: {app: $2}},
 spec: {containers: [{name: c, image: none, resources: {limits: {memory: $3}}}], terminationGracePeriodSeconds: 0,
  tolerations: [{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 0}], $5}}, $4}}"
}
# Both as sorted words APP=NODE.
foretold() { capacity -o json "$@" | jq -r '[.cases[].pods[] | "\(.pod | scan("web|vip|agent"))=\(.node)"] | sort | join(" ")' || true; }
new_pods() {
    mk 1 get pods -o json | jq -r --arg old "$old" '[.items[] | select((.metadata.name | inside($old) | not) and .status.conditions)
        | "\(.metadata.labels.app)=\(.spec.nodeName)"] | sort | join(" ")'
}
old=
{ node_of barn 2100Mi; node_of gate 1100Mi; node_of shed 4200Mi; } | mk 1 create -f -
mk 1 create priorityclass high --value 9
wait_equal 60 '' mk 1 get nodes -o 'jsonpath={..taints[*]}'
workload Deployment vip 2Gi '' 'priorityClassName: high' | mk 1 create -f -
wait_equal 60 vip=shed new_pods

{ workload Deployment web 1Gi 'replicas: 6' ''; workload DaemonSet agent 1Mi '' 'priorityClassName: high'; } >shop.yaml
check_fails 'With the manifest: 8 of 9 pods fit' capacity -f shop.yaml
forecast=$(foretold -f shop.yaml)
old=$(mk 1 get pods -o name)
mk 1 create -f shop.yaml
wait_equal 60 "$forecast" new_pods
workload Deployment web 1Gi 'replicas: 5' '' | capacity -f -
workload Deployment web 1Gi 'replicas: -1' '' | check_fails 'spec.replicas: Invalid value' capacity -f -
workload Deployment web 1Gi 'replicas: 1001' '' | check_fails 'more than 1000 pods' capacity -f -
check_fails 'there is no node "hut"' capacity --without hut
check_fails 'Without gate, shed: ' capacity --without 2

forecast=$(foretold --without shed)
check_equal "$forecast" 'vip=barn web=null web=null web=null web=null'
old=$(mk 1 get pods -o name)
mk 1 patch node shed --subresource status -p 'status: {conditions: [{type: Ready, status: Unknown}]}'
wait_equal 60 "$forecast" new_pods

workload StatefulSet db 1Mi 'volumeClaimTemplates: [{metadata: {name: v}, spec: {accessModes: [ReadWriteOnce], storageClassName: late, resources: {requests: {storage: 1Mi}}}}]' \
    'affinity: {nodeAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [{weight: 9, preference: {matchExpressions: [{key: host, operator: In, values: [gate]}]}}]}}' >db.yaml
echo '---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: late}, provisioner: rancher.io/local-path, volumeBindingMode: WaitForFirstConsumer}' >>db.yaml
check_contains "$(capacity -f db.yaml)" '1 of 1 pods fit, 1 on gate'
check_fails "PersistentVolume's node affinity" capacity -f db.yaml --without gate
sed -i s,rancher.io/local-path,katena.io/kept, db.yaml
check_fails "db-0" capacity -f db.yaml --without gate,barn
check_equal "$(capacity -f db.yaml --without gate -o json | jq -r '.cases[1].pods[] | select(.pod == "default/db-0") | .node')" barn
sed -i s,katena.io/kept,katena.io/mirrored, db.yaml
check_fails "db-0" capacity -f db.yaml --without gate
mk 1 patch node gate barn --subresource status -p 'status: {declaredFeatures: [MirroredVolumes, VolumeCopies]}'
check_equal "$(capacity -f db.yaml --without gate -o json | jq -r '.cases[1].pods[] | select(.pod == "default/db-0") | .node')" barn

echo "no kubelet ends the pods of a node that is out of service"
on_shed() { mk 1 run "$1" --image none --overrides '{"spec": {"nodeName": "shed", "tolerations": [{"operator": "Exists", "key": "'"$2"'"}]}}'; }
on_shed evicted node.kubernetes.io/unreachable
on_shed stays ""
on_shed ending ""
mk 1 delete pod ending --wait=false
mk 1 taint node shed node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
wait_equal 60 pod/stays mk 1 get pods -l run -o name
