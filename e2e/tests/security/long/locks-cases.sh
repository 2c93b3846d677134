# Locks against all the ways in which an object can be written, with tenants, custom resources and bad input.
#
# Tier: long
# Areas: security
. "$ROOT/e2e/lib/locks.sh"
trap members_finish EXIT
member_start 1
wait_for 60 mkatena 1 upgrade finish
lock() { mkatena 1 lock "$@"; }
apply() { mkatena 1 apply --key ana -f - "$@"; }
locked() { check_fails "locked by did:key:" "$@"; }

echo "bad input"
prices 1 | apply
check_fails "--threshold" lock cm/prices --key ana --threshold 2
check_fails "given twice" lock cm/prices --key ana --key "$ANA"
check_fails "--key: did:key:z6 is not" lock cm/prices --key did:key:z6
check_fails "choose --recovery" lock cm/prices --key ana --key bob --threshold 2
check_fails "cannot be locked" lock ns/default --key ana
prices 1 elsewhere | check_fails "--chain" apply --chain 00
check_fails NotFound mk 1 get cm/elsewhere
check_fails "resource type" lock nothing/a --key ana
check_fails "lock: Invalid value" mk 1 delete --raw '/api/v1/namespaces/default/configmaps/prices?lock=AAAA'
check_fails "lock: must be" mk 1 get --raw '/api/v1/configmaps?lock=show'
check_fails "metadata.name" apply <<<'{apiVersion: v1, kind: ConfigMap}'
openssl pkey -in config/katena/keys/ana.key -out copy.pem
check_contains "$("$KATENA" key list copy.pem)" "$ANA"
chmod 644 copy.pem
check_fails "chmod 600" lock cm/prices --key copy.pem

echo "signatures and RBAC"
mk 1 create rolebinding tenant --clusterrole=admin --user=tenant
mk 1 create rolebinding viewer --clusterrole=view --user=viewer
for user in tenant viewer stranger; do mkatena 1 kubeconfig --user $user >$user.kubeconfig; done
as() { "$KATENA" "${@:2}" --kubeconfig "$1.kubeconfig"; }
check_fails 'cannot lock resource "configmaps"' as tenant lock cm/prices --key ana
lock cm/prices --key "$ANA" --recovery admin
prices 2 | check_fails "cannot patch" as viewer apply --key ana -f -
prices 2 | check_fails "--chain" apply --chain 00
prices 2 | as tenant apply --key ana -f - --chain "$(mk 1 get --raw /katena/v1/locks | jq -r .chainID)"
check_contains "$(prices 2 | apply)" unchanged
check_contains "$(as viewer lock --list)" default/prices
check_no_output as stranger lock --list
check_fails 'requires the verb "lock"' as tenant unlock cm/prices --recover
mkatena 1 unlock cm/prices --recover
lock cm/prices --key bob --recovery none
locked mkatena 1 unlock cm/prices --recover
check_fails "choose --recovery" lock cm/prices --key bob --to "$ANA"
lock cm/prices --key bob --to "$ANA" --recovery none
check_fails "cannot sign" mkatena 1 unlock cm/prices --key bob

for type in application/vnd.kubernetes.protobuf application/yaml 'application/json;as=Table;v=v1;g=meta.k8s.io'; do
    curl -ksS --cert <(mk 1 config view --raw -o 'jsonpath={..client-certificate-data}' | base64 -d) \
        --key <(mk 1 config view --raw -o 'jsonpath={..client-key-data}' | base64 -d) -H "Accept: $type" -o /dev/null \
        "https://127.0.0.1:$MEMBER_PORT/api/v1/namespaces/default/configmaps/prices?lock=show"
done

echo "other writers"
prices 3 | apply
locked mk 1 label cm/prices a=b --dry-run=server
prices 4 | locked mk 1 apply --server-side --force-conflicts -f -
locked mk 1 delete --raw /api/v1/namespaces/default/configmaps
locked mkatena 1 undo cm/prices --yes
mkdir -p "$(member_dir 1)/manifests"
{ prices 5 && echo --- && prices 5 other; } >"$(member_dir 1)/manifests/prices.yaml"
wait_contains 60 "locked by $ANA" mk 1 get events -A
wait_equal 30 5 field 1 cm/other .data.tea
rm "$(member_dir 1)/manifests/prices.yaml"

echo "owners and finalizers"
prices 1 sibling | apply
owner="{apiVersion: v1, kind: ConfigMap, name: other, uid: $(field 1 cm/other .metadata.uid)}"
mk 1 patch cm prices sibling -p "metadata: {ownerReferences: [$owner]}"
mk 1 delete cm/other
mk 1 wait --for=delete cm/sibling --timeout=60s
check_fails "ConfigMap/other" mkatena 1 unlock cm/prices --key ana
mk 1 patch cm/prices --type=merge -p 'metadata: {ownerReferences: null, finalizers: [example.com/hold]}'
locked mk 1 delete cm/prices
check_equal "$(field 1 cm/prices '.data.tea}{.metadata.deletionTimestamp')" 3
mkatena 1 unlock cm/prices --key ana --delete
check_fails "terminating" lock cm/prices --key ana
mk 1 patch cm/prices --type=merge -p 'metadata: {finalizers: null}'
mkatena 1 undo cm/prices --yes
check_fails "not locked" lock cm/prices

echo "a locked quota counts, and keeps its namespace"
mk 1 create namespace shop
mk 1 -n shop create quota few --hard=secrets=1
lock -n shop quota/few --key ana
wait_for 30 mk 1 -n shop create secret generic first
check_fails "exceeded quota" mk 1 -n shop create secret generic second
check_fails "has locked objects" mk 1 delete namespace shop

echo "what the node chooses has to be confirmed"
service() { echo "{apiVersion: v1, kind: Service, metadata: {name: web, labels: {$2}}, spec: {type: $1, ports: [{port: 80}]}}"; }
service ClusterIP 'old: a' | mk 1 apply -f -
lock svc/web --key ana
service NodePort 'new: a' | check_fails "nodePort:" apply
service NodePort 'new: a' | apply --yes
check_equal "$(field 1 svc/web '.spec.type}{.metadata.labels')" 'NodePort{"new":"a"}'

echo "custom resources: a pending change survives a status write"
define() { # STORAGE_VERSION [PROPERTIES]
    jq -n --arg storage "$1" --argjson properties "{${2:-}}" '{apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition",
        metadata: {name: "crates.example.com"}, spec: {group: "example.com", scope: "Namespaced", names: {kind: "Crate", plural: "crates", shortNames: ["crt"]},
        versions: [("v1", "v2") | {name: ., served: true, storage: (. == $storage), subresources: {status: {}},
            schema: {openAPIV3Schema: {type: "object", "x-kubernetes-preserve-unknown-fields": true, $properties}}}]}}' | mk 1 apply -f -
}
crate() { echo "{apiVersion: example.com/v1, kind: Crate, metadata: {name: a}, spec: {size: $1, weight: 0.1}}"; }
stored() { mk 1 get --raw '/apis/example.com/v1/namespaces/default/crates/a?lock=show' | jq -r ".object | $1"; }
report() { mk 1 patch crate/a --subresource=status --type=merge -p "status: {seen: $1}"; }
migrate() { mk 1 patch crate/a --type=merge -p '{}' >/dev/null && stored .apiVersion; }
define v1
mk 1 wait --for=condition=Established crd/crates.example.com
crate 1 | apply
lock crate/a --key ana --key bob --key eva --threshold 3 --recovery none
check_fails "has locked objects" mk 1 delete crd crates.example.com
change=$(crate 2 | pending apply)
report 1
check_equal "$(pending mkatena 1 approve "$change" --key bob --yes) $(stat -c %a "$change")" "$change 600"
altered() { jq "$1" "$change" >altered.change && check_fails "$2" mkatena 1 approve altered.change --key eva --yes; }
altered '.after.object.spec.size = 9' "does not match its lock"
altered '.before.object.spec.size = 2' "does not match its lock"
altered '.after = .before' "not the requested one"
altered '.target.resource = "boxes"' "signatures are not valid"
altered '.patch.spec.size = 9' "signatures are not valid"
altered '[]' "not a change"
mkatena 1 approve "$change" --key eva --yes
check_equal "$(stored '"\(.spec.size) \(.status.seen)"')" "2 1"

echo "storage migration, and a new default"
change=$(crate 3 | pending apply)
define v2
wait_equal 30 example.com/v2 migrate
define v1
wait_equal 30 example.com/v1 migrate
check_fails "has changed since" mkatena 1 approve "$change" --key bob --yes
define v2
wait_equal 30 example.com/v2 migrate
locked mk 1 label crate/a a=b
define v2 '"color": {"type": "string", "default": "red"}'
wait_equal 30 red field 1 crate/a .color
report 2
check_equal "$(stored '"\(.color) \(.status.seen)"')" "null 2"
locked migrate
lock crate/a --key ana --key bob --key eva --yes
check_equal "$(stored .color)" red
check_fails "pass --yes" mkatena 1 unlock crt/a --key ana
mkatena 1 approve "$(pending mkatena 1 unlock crt/a --key ana --yes)" --key bob --key eva --yes
mk 1 delete crd crates.example.com
mkatena 1 chain verify
