# Reading the past: katena get --at, diff --since and chain log, as an administrator and as tenants, and on a node that joined later.
#
# Tier: full
# Areas: history
trap members_finish EXIT
member_start 1
now() { date -u +%FT%T.%6NZ; }
shop() { mk 1 -n shop "$@"; }
# as USER ARGS: katena with the kubeconfig of that user.
as() { "$KATENA" "${@:2}" --kubeconfig "$1.kubeconfig"; }
grant() {
    shop create role "$1" --verb="$2" --resource="$3"
    shop create rolebinding "$1" --role="$1" --user="$1"
    mkatena 1 kubeconfig --user "$1" >"$1.kubeconfig"
}
settings() { shop create configmap settings --from-literal=color="$1" --dry-run=client -o yaml | shop apply -f -; }
changes() { "$@" -o json | jq -r '[.items[] | "\(.change) \(.resource)/\(.name)"] | join(", ")'; }
cp "$(member_dir 1)/kubeconfig" admin.kubeconfig

mk 1 create namespace shop
mk 1 create -f - <<'YAML'
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: crates.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Crate, plural: crates, shortNames: [crt]}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, properties: {size: {type: integer}}}}}]
YAML
mk 1 wait --for=condition=Established crd/crates.example.com
echo '{"apiVersion": "example.com/v1", "kind": "Crate", "metadata": {"name": "apples"}, "size": 3}' | shop create -f -
grant alice get,list configmaps,secrets,crates
grant viewer get,watch configmaps
grant getter get configmaps
empty=$(now)
settings red
shop create secret generic login --from-literal=password=first
shop create deployment web --image=absent.invalid/web:1 --replicas=0
before=$(now)
settings blue
mkatena 1 upgrade finish
mk 1 create --raw '/katena/v1/nodes?action=rotate-sealing-key' -f /dev/null
shop patch secret login -p '{"stringData": {"password": "second"}}'
shop set image deploy/web web=absent.invalid/web:2
mk 1 label namespace shop team=a
mk 1 delete crd crates.example.com
mk 1 create configmap elsewhere
shop create configmap brief
shop delete configmap brief

echo "get"
check_contains "$(as alice get cm/settings -n shop --at "$before")" "color: red"
check_contains "$(as viewer get configmap settings -n shop --at now)" "color: blue"
check_contains "$(TZ=JST-9 as admin get cm/settings -n shop --at "$(TZ=JST-9 date -d "$before" '+%T.%6N')")" "color: red"
check_equal "$(as alice get secret/login -n shop --at "$before" -o json | jq -r '.data.password | @base64d')" first
check_contains "$(as alice get crt/apples -n shop --at "$before")" "size: 3"
check_fails "did not exist at" as alice get cm/settings -n shop --at "$empty"
check_fails "when the cluster was created" as admin get cm/settings -n shop --at 30d
check_fails "in the future" as admin get cm/settings --at 2999-01-01
check_fails "is not a time" as admin diff --since 14
check_fails 'resource type "confgmap"' as admin get confgmap/settings --at 1h
check_fails "is forbidden" as viewer get secret/login -n shop --at "$before"
check_fails "is forbidden" as getter get cm/settings -n shop --at "$before"
check_fails "is forbidden" as alice get cm/elsewhere --at now
check_fails "cannot get path" mk 1 get --raw /katena/v1/history/peer --as alice

echo "diff"
diff=$(as admin diff --since "$before" -n shop | tee /dev/stderr)
check_contains "$diff" $'-  color: red\n+  color: blue'
check_contains "$diff" "*** (before)"
for noise in last-applied managedFields replicasets elsewhere brief "$(printf first | base64)" "$(printf second | base64)"; do
    check_lacks "$diff" "$noise"
done
wait_contains 30 "created replicasets" as admin diff --since "$before" --all --oneline
check_equal "$(changes as alice diff --since "$before")" "modified configmaps/settings, modified secrets/login, deleted crates/apples"
check_equal "$(changes as viewer diff --since "$before")" "modified configmaps/settings"
check_no_output changes as getter diff --since "$before"
check_equal "$(changes as admin diff deploy/web -n shop --since 1h)" "created deployments/web"
check_contains "$diff" system:admin
check_output_lacks system:admin as alice diff --since "$before" -o json

echo "log"
node=$(mkatena 1 node list -o json | jq -r '.items[0].name')
log=$(as admin chain log --oneline | tee /dev/stderr)
check_equal "$(cut -d' ' -f3 <<<"$log" | sort -u)" system:admin
check_contains "$log" "shop/settings on $node: data.color: \"red\" -> \"blue\""$'\n'
check_equal "$(as admin chain log cm/settings --since "$before" --oneline | wc -l)" 1
check_contains "$(as admin chain log crate --oneline)" shop/apples
check_contains "$(as admin chain log --all)" deployment-controller
check_contains "$(as admin chain log -o json)" deployment-controller
check_contains "$(mk 1 get --raw /katena/v1/chain/log)" deployment-controller
check_output_lacks deployment-controller as admin chain log -o json --people
check_fails 'resource type "confgmap"' as admin chain log confgmap
mkatena 1 support-bundle -o bundle.tar.gz
bundled=$(tar -xzOf bundle.tar.gz --wildcards '*/changes.txt')
check_contains "$bundled" shop/settings
check_lacks "$bundled" blue

echo "a node that joins later"
member_join 2 1
cp "$(member_dir 2)/kubeconfig" late.kubeconfig
wait_contains 30 "$log" as late chain log --oneline
check_equal "$(as late diff --since "$before" -n shop)" "$diff"
check_equal "$(as late chain blame cm/settings -n shop)" "$(as admin chain blame cm/settings -n shop)"
check_equal "$(as late chain show "${log:0:12}")" "$(as admin chain show "${log:0:12}")"
check_fails "no transaction or block" as late chain show ffffffffffff
check_equal "$(mk 2 get --raw '/katena/v1/ui/history?resource=configmaps&namespace=shop&name=settings' | jq -c '[.whole, .versions[].object.data.color]')" \
    '[true,"blue","red"]'

echo "the next tenant of a namespace's name"
joined=$(now)
mk 1 delete namespace shop
check_contains "$(changes as admin diff --since "$joined")" "deleted secrets/login"
# Who last edited an object is not named as having deleted it.
check_contains "$(as admin diff cm/settings -A --since "$before" --oneline)" namespace-controller
check_contains "$(as admin diff ns/shop --since "$before" --oneline)" system:admin
mk 1 create namespace shop
grant bob get,list,watch configmaps,secrets,namespaces
settings green
for object in secret/login cm/settings ns/shop; do
    check_fails "in all namespaces" as bob get $object -n shop --at "$before"
done
check_equal "$(changes as bob diff --since "$before")" "created namespaces/shop, created configmaps/settings"
check_equal "$(as bob diff --since "$before" --all -o json | jq -c '[.items[].before] | unique')" "[null]"
check_equal "$(changes as admin diff cm/settings -n shop --since "$before")" "recreated configmaps/settings"
check_fails "is forbidden" as alice get cm/settings -n shop --at "$before"

echo "without the older node"
member_end 1 TERM
check_contains "$(as late get cm/settings -n shop --at "$joined")" "color: blue"
check_fails "node $node may have more" as late diff --since "$before"
log=$(as late chain log --oneline | tee /dev/stderr)
check_contains "$log" "joined the cluster"
check_lacks "$log" pruned
