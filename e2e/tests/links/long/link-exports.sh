# What crosses a cluster link and what does not; who may export and subscribe; a peer that hangs; the dashboard.
#
# Tier: release
# Areas: links
# Tools: chromium, katena-0.7.0
. "$ROOT/e2e/lib/links.sh"
. "$ROOT/e2e/lib/page.sh"
. "$ROOT/hack/lib/release.sh"
cluster_start 1
KATENA=$(release_build "$RELEASE_SEVENTH") member_start 2 # its roles know nothing of links
check_fails "a release without cluster links" mkatena 2 link identity
member_end 2 TERM
member_start 2
office=$(mkatena 1 link identity)
create() { link_object "$2" "$3" "$4" | mk "$1" create -f - "${@:5}"; }
check_fails "katena upgrade finish" mkatena 2 link identity
check_fails "katena upgrade finish" create 2 ClusterLink office "identity: '$office'"
mkatena 2 upgrade finish
check_fails "no ClusterLink" mkatena 2 chain verify --anchors
check_fails "spec.identity: Invalid" mkatena 2 link add office --identity "${office}x"
check_fails "identity of this cluster" mkatena 1 link add self --identity "$office"

echo "a link needs both sides"
mkatena 2 link add office --identity "$office" --url "https://127.0.0.1:$MEMBER_PORT"
wait_equal 60 Refused reason 2 clusterlink/office Connected
check_fails "already links" mkatena 2 link add again --identity "$office"
mk 2 delete clusterlink office
link_up 1 2
http_code() { curl -ks -o /dev/null -w '%{http_code}' "https://127.0.0.1:$MEMBER_PORT$1" "${@:2}"; }
check_equal "$(http_code /katena/v1/link -d "$office") $(http_code /katena/v1/link)" "401 405"
check_equal "$(head -c 70000 /dev/zero | http_code /katena/v1/link --data-binary @-)" 413
check_equal "$(http_code /katena/v1/links/verify) $(http_code /katena/v1/links/identity -d x)" "401 401"

echo "objects, Secrets and manifests"
put 1 prices 1
put 1 taken theirs
put 2 taken ours
mk 1 create secret generic db --from-literal=password=opensesame
mk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
    "metadata": {"name": "token", "annotations": {"kubernetes.io/service-account.name": "default"}}}'
mk 1 create service nodeport web --tcp=80 --dry-run=client -o json | jq '.spec.clusterIP = "10.43.0.77"' | mk 1 create -f -
mk 2 create service clusterip local --tcp=80 --clusterip=10.43.0.77
manifests() { mk 1 create configmap manifests --from-literal="all.yaml=$1" --dry-run=client -o yaml | mk 1 apply -f -; }
till=$(mk 1 create deployment till --image=till --dry-run=client -o yaml)
manifests "$till"
export_apps 1 '{resource: secrets}, {resource: services, names: [web]}, {resource: configmaps, names: [manifests], manifests: true}'
subscribe 2
wait_contains 60 "ConfigMap taken: it exists already" sync_message 2
wait_for 60 mk 2 get deployment/till service/web
check_equal "$(mk 2 get secret db -o 'jsonpath={.data.password}' | base64 -d)" opensesame
check_no_match -rla "$(printf opensesame | base64)" "$(member_dir 1)" "$(member_dir 2)"
gone 2 secret/token
gone 1 deployment/till
check_equal "$(alerts 2 SubscriptionFailing)" 1
check_equal "$(http_code /api -H "Authorization: Bearer $(mk 2 create token deployer)")" 401
export_apps 2
KUBECONFIG=$(member_dir 2)/kubeconfig browse links
mk 1 delete configmap taken
wait_equal 60 Synced reason 2 linksubscription/apps Synced
check_equal "$(value 2 taken)" ours
mk 2 get clusterlinks,linksubscriptions,linkexports

echo "local changes are reverted"
mk 2 patch configmap prices -p '{"data": {"v": "local"}}'
wait_equal 60 1 value 2 prices

echo "the account's rights decide; definitions and namespaces come first, and are not pruned"
manifests "$till
---
{apiVersion: shop.example/v1, kind: ClusterLink, metadata: {name: custom, namespace: extra}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: extra}}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: clusterlinks.shop.example}
spec:
  group: shop.example
  scope: Namespaced
  names: {kind: ClusterLink, plural: clusterlinks}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]"
wait_contains 60 'User "system:serviceaccount:default:deployer" cannot' sync_message 2
gone 2 namespace/extra
mk 2 create clusterrolebinding deployer --clusterrole=cluster-admin --serviceaccount=default:deployer
custom() { mk 2 get clusterlinks.shop.example -n extra -o name | wc -l; }
wait_equal 90 1 custom
check_equal "$(mk 2 get clusterlinks -n extra -o name --cache-dir fresh)" clusterlink.shop.example/custom
manifests "$till"
wait_equal 60 0 custom
check_equal "$(mk 2 get namespace extra -o 'jsonpath={.status.phase}')" Active
mk 2 get crd clusterlinks.shop.example -o json | jq '{apiVersion, kind, spec, metadata: {name: .metadata.name}}' | mk 1 create -f -
mk 2 delete crd clusterlinks.shop.example
forgotten() { ! mk 2 api-resources | grep shop.example; } # also by kubectl's cache
wait_for 60 forgotten

echo "a deleted definition does not empty an export"
wait_for 60 create 1 LinkExport custom 'links: [shop], resources: [{group: shop.example, resource: clusterlinks}]'
create 2 LinkSubscription custom 'link: office, export: default/custom, serviceAccountName: deployer'
wait_equal 60 Synced reason 2 linksubscription/custom Synced
mk 1 delete crd clusterlinks.shop.example
wait_contains 60 "clusterlinks.shop.example, which is missing" sync_message 2 custom
mk 2 delete linksubscription custom

echo "nothing is pruned while its replacement fails, and a claim never is"
manifests "${till//till/Till}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}"
wait_contains 60 "Deployment Till" sync_message 2
mk 2 get deployment/till pvc/data
manifests "$till"
wait_equal 60 Synced reason 2 linksubscription/apps Synced
check_equal "$(mk 2 get pvc data -o 'jsonpath={.metadata.name}{.metadata.deletionTimestamp}')" data

echo "only a proof deletes"
mk 1 delete configmap manifests
wait_contains 60 "configmaps/manifests, which is missing" sync_message 2
manifests 'a: ['
wait_contains 60 "all.yaml in manifests" sync_message 2
mk 1 patch linkexport apps --type=merge -p '{"spec": {"links": ["another"]}}'
wait_equal 60 NotFound reason 2 linksubscription/apps Synced
mk 2 get deployment/till secret/db
mk 2 patch linksubscription apps --type=merge -p '{"spec": {"prune": false}}'
export_apps 1
wait_equal 60 Synced reason 2 linksubscription/apps Synced
mk 2 get deployment/till secret/db
mk 1 create namespace doomed
mk 1 -n doomed create configmap stays
create 1 LinkExport all 'links: [shop], resources: [{resource: configmaps}]' -n doomed
mk 1 -n doomed patch linkexport all --type=merge -p '{"metadata": {"finalizers": ["shop.example/hold"]}}'
create 2 LinkSubscription all 'link: office, export: doomed/all, serviceAccountName: deployer'
wait_equal 60 Synced reason 2 linksubscription/all Synced
mk 1 delete namespace doomed --wait=false
wait_equal 60 NotFound reason 2 linksubscription/all Synced
mk 2 delete linksubscription all
mk 2 get configmap stays

echo "the manual's example, with as many objects as an export may have"
mkdir manifests
for i in $(seq 1000); do printf -- '---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: item-%s}\n' "$i"; done >manifests/items.yaml
manual() { # I FIRST_LINE
    sed -n "/^$2/,/^\`\`\`/p" "$ROOT/docs/operations/cluster-links.md" | sed "\$d; s/^kubectl/mk $1/; s/deployer/till/g; s/=Synced/& --timeout=3m/" >block
    # shellcheck disable=SC1091
    . ./block
}
manual 1 "kubectl create namespace shops"
manual 2 "kubectl create serviceaccount"
check_equal "$(mk 2 get configmaps -o name | grep -c item-)" 1000
mk 2 delete linksubscription till

echo "tenants"
mk 2 create rolebinding jane-view --clusterrole=view --user=jane
mk 2 create rolebinding jane-links --clusterrole=katena:links:edit --user=jane
jane_exports() { create 2 LinkExport janes "links: ['$1'], resources: [{resource: $2}]" --as=jane; }
jane_subscribes() { create 2 LinkSubscription janes 'link: office, export: default/apps, serviceAccountName: missing' --as=jane; }
check_fails "cannot use" jane_exports office configmaps
check_fails "cannot use" jane_subscribes
mk 2 create -f - <<<'{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRole", "metadata": {"name": "use-office"},
    "rules": [{"apiGroups": ["katena.io"], "resources": ["clusterlinks"], "resourceNames": ["office"], "verbs": ["use"]}]}'
mk 2 create clusterrolebinding use-office --clusterrole=use-office --user=jane
check_fails "cannot use" jane_exports '*' configmaps
check_fails "spec.resources[0]: secrets is forbidden" jane_exports office secrets
check_fails "cannot get" jane_exports office 'secrets, names: [db]'
check_fails "at the cluster scope" jane_exports office namespaces
check_fails "no such resource" jane_exports office 'linkanchors, group: katena.io'
jane_exports office configmaps
check_fails "cannot list" mk 2 --as=jane patch linkexport janes --type=merge -p '{"spec": {"resources": [{"resource": "secrets"}]}}'
check_fails "cannot impersonate" jane_subscribes
check_fails "cannot impersonate" mk 2 --as=jane patch linksubscription apps --type=merge -p '{"spec": {"export": "a/b"}}'
check_fails "Forbidden" mk 2 --as=jane get --raw '/katena/v1/links/anchors?link=office'
mk 2 create rolebinding jane-edit --clusterrole=edit --user=jane
jane_subscribes
wait_contains 60 "no ServiceAccount missing" sync_message 2 janes

echo "both sides connect, and the office subscribes"
mk 1 create namespace reports
mk 1 -n reports create rolebinding edit --clusterrole=edit --serviceaccount=reports:default
create 1 LinkSubscription back 'link: shop, export: default/apps, serviceAccountName: default' -n reports
wait_contains 60 "needs a URL" mk 1 -n reports get linksubscriptions -o yaml
mk 1 patch clusterlink shop --type=merge -p "{\"spec\": {\"url\": \"https://127.0.0.2:$MEMBER_PORT\"}}"
wait_for 60 mk 1 -n reports get configmap taken

echo "a deleted link shuts the other cluster out, and its anchors outlive it"
first=$(anchors 1 shop | jq -c '.[0]')
mk 1 delete clusterlink shop
wait_equal 60 Refused reason 2 clusterlink/office Connected
mkatena 1 undo clusterlink/shop --yes
wait_equal 60 Connected reason 2 clusterlink/office Connected
check_equal "$(anchors 1 shop | jq -c '.[0]')" "$first"

echo "a cluster that hangs delays no other link"
cluster_start 3
link_up 1 3 third
kill -STOP "$(member_pid 2)"
trap 'kill -CONT "$(member_pid 2)"; members_finish' EXIT
subscribe 3
wait_equal 60 1 value 3 prices
wait_equal 120 1 alerts 1 LinkDown
mkatena 1 chain verify --anchors third
member_end 3 TERM
check_fails 'cluster "third" cannot be asked' mkatena 1 chain verify --anchors third
wait_equal 60 2 alerts 1 LinkDown
member_end 1 TERM
