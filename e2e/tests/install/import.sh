# katena import takes a shop over from another cluster, and leaves k3s' own parts there.
#
# Tier: full
# Areas: install
trap members_finish EXIT
member_start 1
member_start 2 --service-cidr 10.43.0.0/20
import() { mkatena 2 import --from "$(member_dir 1)/kubeconfig" "$@"; }
got() { mk 2 -n shop get "$1" -o "jsonpath=$2"; }
warned() { mk "$1" get events -A --field-selector reason=K3sFeatureMissing -o 'jsonpath={..involvedObject.name}' | xargs -n1 | sort | xargs; }

sed "s|STORAGE|$TEST_DIR/on-barn|" "$ROOT/e2e/data/k3s.yaml" | mk 1 apply --server-side -f -
wait_for 60 mk 1 get tills
uid=$(mk 1 -n shop create -o 'jsonpath={.metadata.uid}' -f - <<<'{"apiVersion": "shop.example/v1", "kind": "Till", "metadata": {"name": "front"}}')
mk 1 -n shop patch till front --subresource status --type merge -p '{"status": {"serial": 7}}'
mk 1 -n shop patch secret till -p "metadata: {ownerReferences: [{apiVersion: shop.example/v1, kind: Till, name: front, uid: $uid, controller: true}]}"
mk 1 -n shop wait --for=condition=Complete job/done --timeout=60s
mk 1 wait '--for=jsonpath={.status.phase}=Bound' pv/pvc-0c1d --timeout=60s
mkdir -p mounted/pvc-0c1d_shop_data mounted/shop/photos
echo cow >mounted/shop/photos/first
echo rows >mounted/pvc-0c1d_shop_data/db
chown 999 mounted/pvc-0c1d_shop_data/db

check_fails "pass it with --volumes-from" import
report=$(import --volumes-from mounted --dry-run) || fail "$report"
check_contains "$report" "deployments.apps kube-system/traefik: katena has this function built in"
check_contains "$report" "jobs.batch shop/done: it has finished"
check_contains "$report" "services shop/far: it gets a new cluster IP"
check_contains "$report" "helmchartconfigs.helm.cattle.io kube-system/traefik: it has no effect"
check_contains "$report" "configmaps kube-system/local-path-config: its paths have no effect"
outcome='.findings[] | select(.resource == "jobs.batch" and .name == "done") | .outcome'
check_equal "$(import --volumes-from mounted --dry-run -o json | jq -r "$outcome")" left
check_fails NotFound mk 2 get namespace shop
[ ! -e "$(member_dir 2)/storage" ] || fail "a dry run has copied data"

echo "a volume never gets the directory that the source uses"
ln -s "$PWD/mounted" "$(member_dir 2)/storage"
check_fails "is the source cluster's own directory" import --volumes-from mounted
check_fails NotFound mk 2 get pv pvc-0c1d
rm "$(member_dir 2)/storage"

import --volumes-from mounted
check_equal "$(mk 2 get deployments,daemonsets,jobs,secrets -A -o name | xargs)" "deployment.apps/web job.batch/running secret/till"
check_equal "$(got secret/till '{.data.pin} {.metadata.ownerReferences[0].uid} 7')" "NDcxMQ== $(got till/front '{.metadata.uid} {.status.serial}')"
check_equal "$(got service/web '{.spec.clusterIP} {.spec.ports[0].nodePort} {.metadata.finalizers}')" "10.43.0.77 30080 "
check_equal "$(got deployment/web '{.metadata.managedFields[?(@.operation=="Apply")].manager}')" kubectl
check_equal "$(mk 2 get serviceaccount default -o 'jsonpath={.imagePullSecrets[0].name}')" login
wait_equal 60 Bound got pvc/data '{.status.phase}'
data=$(member_dir 2)/storage/pvc-0c1d_shop_data
check_equal "$(got pv/pvc-0c1d '{.spec.local.path} {..values[0]}') $(cat "$data/db") $(stat -c %u "$data/db")" "$data member-2 rows 999"
check_equal "$(cat "$(member_dir 2)/storage/shop/photos/first")" cow

echo "objects that rely on k3s have an Event, whether they were imported, left behind or applied"
check_equal "$(warned 2)" "local-path-config traefik"
mk 1 apply -f - <<'YAML'
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ipaddresspools.metallb.io}
spec:
  group: metallb.io
  scope: Namespaced
  names: {plural: ipaddresspools, kind: IPAddressPool}
  versions: [{name: v1beta1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
YAML
wait_for 60 mk 1 get ipaddresspools
mk 1 create -f - <<<'{"apiVersion": "metallb.io/v1beta1", "kind": "IPAddressPool", "metadata": {"name": "lan"}}'
wait_equal 60 "lan local-path-config traefik" warned 1
mk 1 delete crd ipaddresspools.metallb.io

echo "a second time, it replaces nothing"
echo newer >"$data/db"
report=$(import --volumes-from mounted)
check_contains "$report" $'\n0 objects were imported'
check_contains "$report" "pvc-0c1d: its data is not copied, because $data already exists"
check_equal "$(cat "$data/db")" newer
check_equal "$(warned 2)" "local-path-config traefik"
