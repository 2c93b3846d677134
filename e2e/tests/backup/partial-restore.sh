# A namespace and single objects come back from the backup into a running cluster. partial-claim has volumes.
#
# Tier: full
# Areas: backup
trap members_finish EXIT

mkdir disk
backup=(--backup "$TEST_DIR/disk" --backup-key "$("$KATENA" backup key)")
member_start 1 "${backup[@]}"
restore() { mkatena 1 restore "$@" </dev/null; }
field() { mk 1 -n "$1" get "$2" -o "jsonpath={$3}"; }

mk 1 create -f - <<'YAML'
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: teas.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {plural: teas, kind: Tea}
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: shop}}
YAML
owner=$(mk 1 -n shop create configmap prices --from-literal=tea=1 -o 'jsonpath={.metadata.uid}')
mk 1 wait --for=condition=Established crd/teas.example.com
mk 1 -n shop create -f - <<YAML
apiVersion: v1
kind: List
items:
- {apiVersion: example.com/v1, kind: Tea, metadata: {name: green}, spec: {minutes: 2}}
- {apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: NodePort, ports: [{port: 80, nodePort: 30080}]}}
- apiVersion: v1
  kind: Secret
  metadata: {name: till, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: prices, uid: $owner}]}
  stringData: {pin: "4711"}
YAML
mk 1 -n shop create deployment web --image=none
wait_for 60 mkatena 1 backup now
moment=$(TZ=Asia/Tokyo date '+%F %T.%6N')
mk 1 -n shop patch configmap prices -p '{"data": {"tea": "2"}}'

echo "one object"
check_contains "$(mkatena 1 backup list -n shop)" teas.example.com/green
export TZ=Asia/Tokyo
check_fails "use --overwrite or --as" restore cm/prices -n shop --at "$moment" -y
restore cm/prices -n shop --at "$moment" --as old -y
check_equal "$(field shop cm/prices .data.tea) $(field shop cm/old .data.tea)" "2 1"
restore cm/prices -n shop --at "$moment" --overwrite -y
check_equal "$(field shop cm/prices .data.tea) $(field shop cm/prices .metadata.uid)" "1 $owner"

echo "mistakes, and users who are not administrators"
check_fails "oldest restore point" restore -n shop --at 1h
check_fails 'has no teas "black"' restore tea/black -n shop
check_fails "RFC 1123" restore -n shop --as No_Name -y
check_fails "requires -n" restore --dry-run
check_fails "is empty" restore -n ""
mk 1 create clusterrole paths --verb=get,post --non-resource-url='*'
mk 1 create clusterrolebinding paths --clusterrole=paths --user=jane
check_fails "only cluster administrators" mk 1 --as jane get --raw /katena/v1/backups/member-1
check_fails "only cluster administrators" mk 1 --as jane create --raw /katena/v1/backups -f /dev/null

echo "a copy of the namespace, and the namespace after its deletion"
restore -n shop --as copy -y
check_equal "$(field copy tea/green .spec.minutes)" 2
mk 1 delete namespace/shop crd/teas.example.com
mk 1 create service nodeport rival --tcp=80 --node-port=30080
check_contains "$(restore -n shop --dry-run)" "just before the deletion"
check_fails "pass --yes" restore -n shop
check_fails NotFound mk 1 get namespace shop
check_contains "$(restore -n shop -y 2>&1)" "new node ports"
check_equal "$(field shop secret/till .data.pin | base64 -d) $(field shop tea/green .spec.minutes)" "4711 2"
check_equal "$(field shop secret/till '.metadata.ownerReferences[0].uid')" "$(field shop cm/prices .metadata.uid)"
wait_equal 60 1 field shop deploy/web .status.replicas
check_contains "$(restore -n shop)" "nothing to restore"

echo "who changed what is still known when the chain is gone"
member_end 1 TERM
member_wipe 1
check_contains "$(mkatena 1 backup list "${backup[@]}")" copy
restore "${backup[@]}"
member_start 1 "${backup[@]}"
wait_for 60 mkatena 1 backup now
chain() { "$KATENA" chain "$@" --kubeconfig "$(member_dir 1)/kubeconfig"; }
chain log cm/prices -n shop --oneline | tee changes
change=$(grep 'system:admin patch.*data.tea: "1" -> "2"' changes)
check_contains "$(chain show "${change%% *}")" '"tea": "2"'
