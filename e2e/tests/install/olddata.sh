# Data of the first release opens whole, however its node ended, and goes on; the first release can have it back; and nodes
# of it that were cut from each other merge when all run this program.
#
# Tier: full
# Areas: install, consensus
# Tools: katena-0.1.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
trap 'members_finish; net_finish' EXIT
first_release=$(release_build)
KINDS=configmaps,controllerrevisions,deployments,endpoints,endpointslices,leases,namespaces,pods,priorityclasses,replicasets
KINDS+=,rolebindings,roles,clusterrolebindings,clusterroles,secrets,serviceaccounts,services,conflicts

old_start() { KATENA=$first_release member_start 1; }
# All but the built-in roles, the Service of the cluster's DNS and the ConfigMap for extension servers, which each program
# brings up to date.
objects() {
    mk 1 get "$KINDS" -A -o json --show-managed-fields 2>/dev/null |
        jq -S '.items | map(select(.metadata.labels["kubernetes.io/bootstrapping"] != "rbac-defaults" and .metadata.name != "kube-dns")) |
            map(select(.metadata.name != "extension-apiserver-authentication")) |
            sort_by(.kind, .metadata.namespace, .metadata.name)[]'
}
all_ready() { [ "$(mk 1 get deployments web -o 'jsonpath={.status.observedGeneration} {.status.replicas}')" = "1 2" ]; }

echo "what the first release writes"
old_start
wait_for 20 mk 1 get serviceaccount default
cat >all.yaml <<'YAML'
apiVersion: v1
kind: List
items:
- {apiVersion: v1, kind: Namespace, metadata: {name: other, labels: {pod-security.kubernetes.io/enforce: baseline}}}
- {apiVersion: v1, kind: ConfigMap, metadata: {name: settings}, data: {a: "1", text: "µ\n\ttext"}, binaryData: {raw: AP8=}}
- {apiVersion: v1, kind: Secret, metadata: {name: password}, stringData: {word: hidden}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: robot}}
- {apiVersion: v1, kind: Node, metadata: {name: machine}, spec: {taints: [{key: kept, effect: NoSchedule}]}}
- {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {selector: {app: web}, ports: [{port: 80}], type: NodePort}}
- {apiVersion: coordination.k8s.io/v1, kind: Lease, metadata: {name: lock}, spec: {holderIdentity: me}}
- {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 10}
- {apiVersion: apps/v1, kind: ControllerRevision, metadata: {name: one}, revision: 1, data: {a: {b: [1, 2.5, null]}}}
- {apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: r}, rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]}
- {apiVersion: rbac.authorization.k8s.io/v1, kind: RoleBinding, metadata: {name: r}, roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: r}, subjects: [{kind: User, name: u, apiGroup: rbac.authorization.k8s.io}]}
- apiVersion: apps/v1
  kind: Deployment
  metadata: {name: web}
  spec:
    replicas: 2
    selector: {matchLabels: {app: web}}
    template:
      metadata: {labels: {app: web}}
      spec: {containers: [{name: c, image: "example.com/c:1", resources: {requests: {cpu: 100m}}}]}
YAML
mk 1 apply --server-side -f all.yaml >/dev/null
wait_for 20 all_ready
mk 1 create configmap gone >/dev/null
since=$(mk 1 get configmap gone -o 'jsonpath={.metadata.resourceVersion}')
mk 1 delete configmap gone >/dev/null
for i in $(seq 20); do mk 1 patch configmap settings --type merge -p "{\"data\": {\"a\": \"$i\"}}" >/dev/null; done

# settled: nothing has changed for a moment.
settled() { objects >before && sleep 1 && objects | cmp -s - before; }
# changes: what a watch from before the end says of the object that is gone.
changes() { mk 1 get --raw "/api/v1/namespaces/default/configmaps?watch=1&resourceVersion=$since&timeoutSeconds=1" | jq -r 'select(.object.metadata.name == "gone").type'; }
for signal in TERM KILL; do
    echo "ended by $signal"
    wait_for 30 settled
    member_end 1 "$signal"
    member_start 1
    diff before <(objects) || fail "this program shows other objects"
    check_equal "$(changes)" DELETED
    check_equal "$(mk 1 get secret password -o 'jsonpath={.data.word}' | base64 -d)" hidden
    mk 1 create configmap "after-${signal,,}" >/dev/null
    mk 1 delete pods --all --wait=false >/dev/null
    wait_for 30 settled
    member_end 1 "$signal"
    "$KATENA" chain verify --state --data-dir "$(member_dir 1)" >/dev/null
    old_start
    diff before <(objects) || fail "the first release shows other objects"
done
member_end 1 TERM

echo "two sides that were cut from each other"
for i in 1 2 3; do NET_PROGRAMS[i]=$first_release; done
net_begin 3
for i in 1 2 3; do net_node_start "$i"; done
wait_equal 30 3 net_acting 1
net_cut "1 2" "3"
for i in 1 3; do
    wait_for 30 nk "$i" create configmap "side-$i"
    nk "$i" create secret generic "side-$i" --from-literal=word=hidden >/dev/null
done
for i in 1 2 3; do net_end "$i" KILL; done
net_heal
NET_PROGRAMS=()
for i in 1 2 3; do net_spawn "$i"; done
for i in 1 2 3; do net_wait_ready "$i"; done
for i in 1 2 3; do wait_for 60 nk "$i" get configmap/side-1 configmap/side-3 secret/side-1 secret/side-3; done
wait_for 30 net_agree
check_equal "$("$KATENA" upgrade status --data-dir "$(net_dir 1)" -o json | jq -c .waitsFor)" "[]"
