# katena undo: definitions, owners, volumes, admission, stale plans and bad input.
#
# Tier: long
# Areas: history
# Tools: postgres
. "$ROOT/e2e/lib/undo.sh"
wait_for 120 "$KATENA" image import --data-dir "$DATA_DIR" "$ROOT/build/images/apps/postgres.tar"
apply() { { echo ---; cat; } | k apply -f -; }

echo "a definition comes back with its objects, their status, what they own, and references to them"
apply <<'YAML'
{apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition, metadata: {name: crates.undo.example}, spec: {
  group: undo.example, scope: Namespaced, names: {plural: crates, kind: Crate}, versions: [{name: v1, served: true, storage: true,
  subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}
YAML
definition=$(last_change)
k wait --for=condition=Established crd/crates.undo.example
apply <<<'{apiVersion: undo.example/v1, kind: Crate, metadata: {name: apples}, spec: {count: 9007199254740993}}'
k patch crate apples --subresource status --type merge -p '{"status": {"shelf": "7"}}'
uid=$(field crate/apples '{.metadata.uid}')
apply <<<"{apiVersion: v1, kind: Secret, stringData: {key: generated}, metadata: {name: key, labels: {crate: $uid},
    ownerReferences: [{apiVersion: undo.example/v1, kind: Crate, name: apples, uid: $uid, controller: true}]}}"
check_fails "objects that were added or changed later" undo "$definition"
k delete crd crates.undo.example
undo
check_equal "$(field crate/apples '{.spec.count} {.status.shelf}')" "9007199254740993 7"
new=$(field crate/apples '{.metadata.uid}')
[ "$new" != "$uid" ] || fail "the UID is the old one"
check_equal "$(field secret/key '{.metadata.ownerReferences[0].uid} {.metadata.labels.crate}')" "$new $new"
k patch crate apples --type merge -p '{"spec": {"count": 1}}'
undo -n "$NS" crate/apples
check_equal "$(field crate/apples '{.spec.count}')" 9007199254740993

echo "the removal of a finalizer stands for the deletion that it has completed"
k patch crate apples --type merge -p '{"metadata": {"finalizers": ["undo.example/hold"]}}'
k delete crate apples --wait=false
release() { k --as operator --as-group system:masters patch crate "$1" --type merge -p '{"metadata": {"finalizers": null}}'; }
release apples
undo -n "$NS" crate/apples
k get secret key
release apples

echo "an operator is deleted only after its objects"
apply <<'YAML'
{apiVersion: v1, kind: ServiceAccount, metadata: {name: operator}}
---
{apiVersion: undo.example/v1, kind: Crate, metadata: {name: pears, finalizers: [undo.example/hold]}}
YAML
undo &
k wait '--for=jsonpath={.metadata.deletionTimestamp}' crate/pears --timeout=60s
k get serviceaccount operator
release pears
wait $!
check_fails NotFound k get serviceaccount operator
k delete crd crates.undo.example

echo "claims that went with a scale-down or with their StatefulSet come back, also for a tenant"
user_config editor edit
database 'persistentVolumeClaimRetentionPolicy: {whenScaled: Delete, whenDeleted: Delete}' | apply
wait_for 120 sql 'create table orders as select generate_series(1, 1000) as n'
creation=$(last_change)
check_contains "$(undo --dry-run)" "StatefulSet $NS/db: with the claims that it owns"
k annotate statefulset db changed=later
check_fails "Secret $NS/db: an object that stays refers to its name" undo "$creation"
for mistake in "scale statefulset db --replicas 0" "delete statefulset db"; do
    # shellcheck disable=SC2086 # its words
    k --kubeconfig editor.conf $mistake
    k wait --for=delete pvc/data-db-0 --timeout=120s
    undo --kubeconfig editor.conf
    wait_equal 120 500500 sql 'select sum(n) from orders'
done

echo "the undo of a namespace's deletion can be undone, and that, too"
k delete namespace "$NS"
undo
wait_equal 120 500500 sql 'select sum(n) from orders'
check_contains "$(undo)" "Namespace $NS: with all its objects"
undo
wait_equal 120 500500 sql 'select sum(n) from orders'

echo "a retained volume is bound again"
volume=$(field pvc/data-db-0 '{.spec.volumeName}')
k patch pv "$volume" -p '{"spec": {"persistentVolumeReclaimPolicy": "Retain"}}'
k delete namespace "$NS"
check_contains "$(undo)" "with its volume, which was retained"
wait_equal 120 500500 sql 'select sum(n) from orders'
k patch pv "$volume" -p '{"spec": {"persistentVolumeReclaimPolicy": "Delete"}}'

echo "no workload starts while admission refuses its claim; repeating the command finishes the undo"
k delete statefulset db
deletion=$(last_change)
k create quota none --hard persistentvolumeclaims=0
check_fails "quota" undo "$deletion"
check_fails NotFound k get statefulset db
k delete quota none
undo "$deletion"
wait_equal 120 500500 sql 'select sum(n) from orders'

echo "a claim that is in use is named"
k delete pvc data-db-0 --wait=false
deletion=$(last_change)
check_fails "waits for the pods that use it" undo --timeout 0
k scale statefulset db --replicas 0
undo "$deletion"
k scale statefulset db --replicas 1
wait_equal 120 500500 sql 'select sum(n) from orders'

echo "data that is gone is not replaced by an empty volume"
k delete namespace "$NS"
k wait --for=delete "pv/$volume" --timeout=120s
"$KATENA" volume trash purge "$volume"
check_fails "its data is gone" undo
wait_contains 60 "unbound" k events --for pod/db-0
check_equal "$(field pvc/data-db-0 '{.status.phase} {.spec.volumeName}')" "Pending $volume"

echo "an undo to a relative time is continued, with a static volume and a quota that refuses its claim"
k create quota claims --hard persistentvolumeclaims=9
apply <<YAML
{apiVersion: v1, kind: PersistentVolume, metadata: {name: static}, spec: {storageClassName: static, accessModes: [ReadWriteOnce],
  capacity: {storage: 1Mi}, hostPath: {path: $TEST_DIR}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: static}, spec: {storageClassName: static, accessModes: [ReadWriteOnce],
  resources: {requests: {storage: 1Mi}}}}
YAML
wait_equal 60 Bound field pvc/static '{.status.phase}'
limit() {
    k patch quota claims -p "{\"spec\": {\"hard\": {\"persistentvolumeclaims\": $1}}}"
    wait_equal 60 "$1" field quota/claims '{.status.hard.persistentvolumeclaims}'
}
before=$(now)
k delete pvc static
limit 0
later=$(now)
check_fails "exceeded quota" undo -n "$NS" --to "$before"
wait_equal 60 9 field quota/claims '{.status.hard.persistentvolumeclaims}'
check_equal "$(k create --raw /katena/v1/undo/plan -f - <<<"{\"namespace\": \"$NS\", \"to\": \"$later\", \"relative\": true}" | jq -r .request.to)" "$before"
undo
wait_equal 60 Bound field pvc/static '{.status.phase}'
k delete pvc/static pv/static
deletion=$(last_change)
limit 0
check_fails "exceeded quota" undo "$deletion"
limit 9
undo "$deletion"
wait_equal 60 Bound field pvc/static '{.status.phase}'
k delete pvc/static pv/static

echo "a replacement with another immutable field is named"
k create rolebinding reader --clusterrole view --user ana
k create rolebinding reader --clusterrole edit --user ana --dry-run=client -o json | k replace --force -f -
check_fails "delete that, and then undo this change by its ID; fields: roleRef" undo

echo "a Service whose addresses were taken gets new ones"
k create service nodeport web --tcp 80 --node-port 30777
address=$(field service/web '{.spec.clusterIP}')
k delete service web
apply <<<"{apiVersion: v1, kind: Service, metadata: {name: rival}, spec: {type: NodePort, clusterIP: $address, ports: [{port: 80, nodePort: 30777}]}}"
check_contains "$(undo -n "$NS" service/web)" "its cluster IP was taken"
k get service web

echo "a deletecollection is one unit, a pod runs again unless it had finished, and a replacement is reverted"
for i in $(seq 600); do printf -- '---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: m%d, labels: {set: many}}}\n' "$i"; done |
    k create -f - >/dev/null
KUBECTL_COMMAND_HEADERS=false k delete --raw "/api/v1/namespaces/$NS/configmaps?labelSelector=set" >/dev/null
undo >/dev/null
check_equal "$(k get configmaps -l set -o name | wc -l)" 600
k run ended --image katena.local/busybox:1 --restart Never -- true
k run server --image katena.local/nginx:1
k wait '--for=jsonpath={.status.phase}=Succeeded' pod/ended --timeout=120s
k delete pod ended server
check_fails "Pod $NS/ended: the pod had finished" undo
k wait --for=condition=Ready pod/server --timeout=120s
k create configmap m1 --from-literal new=value --dry-run=client -o json | k replace --force -f -
undo
check_equal "$(field configmap/m1 '{.metadata.labels.set} {.data}')" "many "

echo "a plan that is out of date writes nothing"
k delete configmap m1 m2
"$KATENA" undo --dry-run -o json | jq .request >request.json
k create configmap m1 --from-literal new=value
check_fails "out of date" k create --raw /katena/v1/undo/apply -f request.json
check_fails NotFound k get configmap m2

echo "the tenant of a namespace gets nothing of an earlier one with its name"
before=$(now)
k delete secret db
deletion=$(last_change)
k delete namespace "$NS"
k create namespace "$NS"
user_config successor admin
check_fails "no transaction" undo --kubeconfig successor.conf "$deletion"
check_contains "$(undo --dry-run "$deletion")" "its present users will get these objects"
check_fails "no last change" undo --kubeconfig successor.conf -n "$NS" secret/db
check_fails "was created after that time" undo --kubeconfig successor.conf -n "$NS" --to "$before"
check_equal "$(k --kubeconfig successor.conf get --raw /katena/v1/undo/deleted | jq -c .items)" "[]"
check_contains "$(k get --raw "/katena/v1/undo/deleted?namespace=$NS" | jq -r '.items[].transaction')" "$deletion"

echo "bad input"
check_fails "no transaction 0123456789ab" undo 0123456789ab
check_fails "not a valid id" undo nonsense
check_fails "--namespace and --to" undo -n "$NS"
check_fails "--namespace and --to" undo --to 1h
check_fails "--to:" undo -n "$NS" --to soon
check_fails "in the future" undo -n "$NS" --to 2099-01-01
check_fails "was created after that time" undo -n "$NS" --to 30d
check_fails "name one of" k create --raw /katena/v1/undo/plan -f - <<<'{"transacton": "0123"}'
check_fails "JSON object" k create --raw /katena/v1/undo/plan -f - <<<'[]'
