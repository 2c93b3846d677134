# From the API of Kubernetes 1.35 to that of 1.37, by a rolling upgrade and back: stored objects stay whole, what the earlier
# release would ignore is refused while it runs, and a storage migration waits for the other side of a partition.
#
# Tier: release
# Areas: api, install
# Tools: katena-0.9.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/storage_migration.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
earlier=$(release_build "$RELEASE_NINTH")
NET_PROGRAMS=([1]="$earlier" [2]="$earlier" [3]="$earlier")
net_begin 3
for i in 1 2 3; do net_node_start $i; done
wait_equal 60 3 net_acting 1
# run_release NODE PROGRAM
run_release() {
    net_end "$1" TERM
    NET_PROGRAMS[$1]=$2
    net_node_start "$1"
    wait_equal 60 3 net_acting 1
}
nk 1 create -f - <<<'---
{apiVersion: v1, kind: Pod, metadata: {name: old}, spec: {workloadRef: {name: w, podGroup: g}, schedulingGates: [{name: held}],
 containers: [{name: c, image: none}]}}'
nk 1 create -f - <<<'---
{apiVersion: v1, kind: Pod, metadata: {name: unchecked}, spec: {schedulingGates: [{name: held}], containers: [{name: c, image: none}],
 volumes: [{name: id, projected: {sources: [{podCertificate: {signerName: none, keyType: none}}, {clusterTrustBundle: {path: /ca}}]}}]}}'
spec=$(nk 1 get pod old -o 'jsonpath={.spec}')
cat >mutation.yaml <<'YAML'
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: mark}
spec:
  matchConstraints: {resourceRules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [secrets]}]}
  reinvocationPolicy: Never
  mutations: [{patchType: ApplyConfiguration, applyConfiguration: {expression: "Object{metadata: Object.metadata{labels: {'marked': 'yes'}}}"}}]
---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingAdmissionPolicyBinding, metadata: {name: mark}, spec: {policyName: mark}}
YAML
cat >taints.yaml <<'YAML'
---
{apiVersion: resource.k8s.io/v1, kind: DeviceTaintRule, metadata: {name: all}, spec: {taint: {key: k, effect: NoSchedule}}}
---
{apiVersion: resource.k8s.io/v1, kind: ResourceSlice, metadata: {name: s}, spec: {driver: test.io, allNodes: true,
 pool: {name: p, resourceSliceCount: 1}, devices: [{name: d, taints: [{key: k, effect: NoSchedule}]}]}}
YAML
cat >zero.yaml <<'YAML'
---
{apiVersion: autoscaling/v2, kind: HorizontalPodAutoscaler, metadata: {name: zero}, spec: {minReplicas: 0, maxReplicas: 1,
 scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: d},
 metrics: [{type: External, external: {metric: {name: queue}, target: {type: Value, value: 1}}}]}}
YAML

echo "one node is upgraded"
run_release 1 "$KATENA"
nk 1 label pod old unchecked seen=yes
check_equal "$(nk 1 get pod old -o 'jsonpath={.spec}')" "$spec"
check_fails "would ignore a MutatingAdmissionPolicyBinding" nk 1 apply -f mutation.yaml
check_fails "would ignore a DeviceTaintRule" nk 1 apply -f taints.yaml
check_fails "would ignore \`taints\`" nk 1 apply -f taints.yaml
check_fails "would ignore \`minReplicas: 0\`" nk 1 create -f zero.yaml
wait_contains 60 kube-apiserver-serving nk 1 get clustertrustbundles --as system:serviceaccount:default:default

echo "all are"
for i in 2 3; do run_release $i "$KATENA"; done
wait_for 60 nk 1 apply -f mutation.yaml -f taints.yaml -f zero.yaml
wait_for 60 nk 3 get mutatingadmissionpolicybinding mark
check_equal "$(nk 3 create secret generic s -o 'jsonpath={.metadata.labels.marked}')" yes
wait_equal 60 False nk 1 get devicetaintrule all -o 'jsonpath={.status.conditions[0].status}'

echo "the other side of a partition stores the earlier version"
crate_definition v1 v1 | nk 1 apply -f -
wait_for 60 nk 3 get "crates.$NS.test"
crates rewritten stuck | nk 1 create -f -
# block_updates NAME: prints a webhook that is down, for one crate.
block_updates() {
    echo "---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: down}, webhooks: [{name: down.katena.test,
 admissionReviewVersions: [v1], sideEffects: None, clientConfig: {url: 'https://127.0.0.1:1'},
 rules: [{operations: [UPDATE], apiGroups: [$NS.test], apiVersions: ['*'], resources: [crates]}],
 matchConditions: [{name: one, expression: request.name == '$1'}]}]}"
}
net_cut "1 2" 3
wait_equal 60 2 net_acting 1
crates cut-off | nk 3 create -f -
crate_definition v2 v1 v2 | nk 1 apply -f -
migration crates "$NS.test" crates | nk 1 create -f -
wait_contains 60 "Waiting until all servers" nk 1 get storageversionmigration crates -o json
block_updates stuck | nk 1 apply -f -
net_heal
wait_contains 120 "cannot rewrite stuck" nk 1 get storageversionmigration crates -o json

echo "after another partition, the migration does not repeat what it has done"
net_cut "1 2" 3
wait_contains 60 "Waiting until all servers" nk 1 get storageversionmigration crates -o json
block_updates rewritten | nk 1 apply -f -
net_heal
nk 1 wait --for=condition=Succeeded storageversionmigration/crates --timeout=120s
version=$(nk 1 get "crates.v2.$NS.test" cut-off -o 'jsonpath={.metadata.resourceVersion}')
check_equal "$(nk 1 patch "crates.v2.$NS.test" cut-off --type merge -p '{}' -o 'jsonpath={.metadata.resourceVersion}')" "$version"

echo "back"
run_release 3 "$earlier"
check_equal "$(nk 3 get pod old -o 'jsonpath={.spec}')" "$spec"
nk 3 create configmap after
wait_for 60 nk 1 get configmap after
nk 1 patch resourceslice s --type merge -p '{"spec": {"pool": {"generation": 2}}}'
nk 1 patch hpa zero -p '{"spec": {"maxReplicas": 2}}'
check_fails "would ignore \`bindsToNode\`" nk 1 patch resourceslice s --type json -p '[{"op": "add", "path": "/spec/devices/0/bindsToNode", "value": true}]'
