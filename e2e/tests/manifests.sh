# What lies in the manifests folder of any node is applied; of two texts the newer counts; only a command deletes.
trap members_finish EXIT
one=$(member_dir 1)/manifests two=$(member_dir 2)/manifests
prices() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: prices, namespace: shop}, data: {$1}}"; }
data() { mk 1 -n shop get configmap prices -o 'jsonpath={.data}'; }
told() { mk 1 get events -A -o 'jsonpath={.items[*].message}' | grep -q "$1"; }
versions() { mk 1 -n shop get configmap/prices secret/key service/web -o 'jsonpath={.items[*].metadata.resourceVersion}'; }

echo "at the start, in whichever order"
mkdir -p "$one/more"
prices 'tea: a, rum: b' >"$one/a.yaml"
cat >"$one/more/shop.yml" <<YAML
apiVersion: v1
kind: List
items: [{apiVersion: v1, kind: Namespace, metadata: {name: shop}}]
---
{apiVersion: v1, kind: Secret, metadata: {name: key, namespace: shop}, stringData: {a: b}}
---
{apiVersion: v1, kind: Service, metadata: {name: web, namespace: shop, labels: &web {app: web}}, spec: {selector: *web, ports: [{port: 80}]}}
YAML
prices 'tea: skipped' | tee "$one/.hidden.yaml" "$one/z.yaml" "$one/z.yaml.skip" >/dev/null
member_start 1
wait_equal 30 '{"rum":"b","tea":"a"}' data
check_equal "$(mk 1 -n shop get service web -o 'jsonpath={.spec.selector}')" '{"app":"web"}'

echo "changes and mistakes"
printf 'a: b\nc: d: e\n' >"$one/broken.yaml"
echo '{apiVersion: v1, kind: ConfigMap, metadata: {name: typo}, dta: {}}' >"$one/typo.yaml"
prices 'tea: c' >"$one/a.yaml"
wait_equal 30 '{"tea":"c"}' data
wait_for 30 told 'broken.yaml: .* line 2'
wait_for 30 told 'typo.yaml: ConfigMap typo: .*dta'

echo "two nodes"
member_join 2 1
wait_for 30 test -d "$two"
prices 'tea: old' >old.yaml
touch -d yesterday old.yaml
mv old.yaml "$two/b.yaml"
wait_for 30 told 'a.yaml of node member-1 counts, since it is newer than b.yaml of node member-2'
check_equal "$(data)" '{"tea":"c"}'
prices 'tea: new' >"$two/b.yaml"
wait_equal 30 '{"tea":"new"}' data

echo "a restart changes nothing"
before=$(versions)
rm "$two/b.yaml"
member_end 1 TERM
member_start 1
wait_equal 30 2 grep -c "more/shop.yml is applied" "$(member_log 1)"
check_equal "$(versions)" "$before"

echo "deleting"
check_equal "$(mkatena 2 manifest delete b.yaml --dry-run)" "ConfigMap shop/prices would be deleted"
check_equal "$(mkatena 2 manifest delete b.yaml)" "ConfigMap shop/prices deleted"
check_fails "no object is from it" mkatena 2 manifest delete b.yaml
check_fails "name a file in" mkatena 1 manifest delete ../node.json
check_equal "$(mkatena 1 manifest delete "$one/more/shop.yml" | xargs)" \
    "Secret shop/key deleted Service shop/web deleted Namespace shop deleted"
check_equal "$(ls "$one/more")" shop.yml.deleted
