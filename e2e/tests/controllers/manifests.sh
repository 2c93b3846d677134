# What lies in the manifests folder of any node is applied; of two texts the newer counts; only a command deletes.
#
# Tier: full
# Areas: controllers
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

echo "what only client-side apply takes"
# deployment ENV PORTS POD STRATEGY
deployment() {
    echo "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web, namespace: shop}, spec: {replicas: 0.0, strategy: {$4},
      selector: {matchLabels: {a: b}}, template: {metadata: {labels: {a: b}},
      spec: {containers: [{name: c, image: i, env: [$1], ports: [$2]}], $3}}}}" >"$one/web.yaml"
}
lists() { mk 1 -n shop get deployment web -o 'jsonpath={..env[*].value} {..ports[*].name} {.spec.strategy.type}'; }
tz='{name: TZ, value: UTC}, {name: TZ, value: CET}' ports='{name: a, containerPort: 80}, {name: b, containerPort: 80}'
deployment "$tz, {name: X, value: x}" "$ports" 'imagePullSecrets: [{}]' ''
wait_equal 30 "UTC CET x a b RollingUpdate" lists
deployment '{name: TZ, value: EET}' '' '' 'type: Recreate'
wait_equal 30 "EET  Recreate" lists
deployment "$tz" "$ports" 'imagePullSecrets: [{}]' 'type: Recreate'
wait_equal 30 "UTC CET a b Recreate" lists
check_fails "duplicate entries" mk 1 apply --server-side -f "$one/web.yaml"
generation=$(mk 1 -n shop get deployment web -o 'jsonpath={.metadata.generation}')

echo "two nodes"
member_join 2 1
wait_for 30 test -d "$two"
prices 'tea: old' >old.yaml
touch -d yesterday old.yaml
mv old.yaml "$two/b.yaml"
wait_for 30 told 'a.yaml of node member-1 is applied, because it is newer than b.yaml of node member-2'
check_equal "$(data)" '{"tea":"c"}'
prices 'tea: new' >"$two/b.yaml"
wait_equal 30 '{"tea":"new"}' data

echo "a file counts only while it defines the object"
rm "$two/b.yaml"
wait_equal 30 '{"tea":"c"}' data
prices 'tea: first' >first.yaml
touch -d yesterday first.yaml
cp -p first.yaml "$one/SHOP.YAML"
wait_for 30 grep -q "SHOP.YAML: newer files override 1 of its objects" "$(member_log 1)"
check_no_match "SHOP.YAML is applied" "$(member_log 1)"
echo 'a: [' >"$one/a.yaml"
wait_for 30 told 'a.yaml: .* line'
check_equal "$(data)" '{"tea":"c"}'
echo '# nothing' >"$one/a.yaml"
wait_equal 30 '{"tea":"first"}' data

echo "the newest remaining file counts, also if it says the same as the one that has gone"
# sign FILE TEXT DAYS_OLD
sign() {
    echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: sign, namespace: shop}, data: {text: $2}}" >sign.yaml
    touch -d "$3 days ago" sign.yaml
    mv sign.yaml "$one/$1"
}
sign_file() { mk 1 -n shop get configmap sign -o json | jq -r '.metadata.annotations["katena.io/manifest"] | fromjson.file'; }
sign sign-a.yaml open 1
wait_equal 30 sign-a.yaml sign_file
sign sign-b.yaml open 2
sign sign-c.yaml closed 3
wait_for 30 grep -q "sign-c.yaml: newer files override" "$(member_log 1)"
rm "$one/sign-a.yaml"
wait_equal 10 sign-b.yaml sign_file
rm "$one/sign-b.yaml"
wait_equal 30 sign-c.yaml sign_file
echo "and if it says the same as an older one that has taken over first"
sign sign-a.yaml open 0
wait_equal 30 sign-a.yaml sign_file
sign sign-d.yaml closed 1
sign sign-e.yaml soon 2
wait_for 30 grep -q "sign-e.yaml: newer files override" "$(member_log 1)"
rm "$one/sign-a.yaml"
wait_equal 10 sign-d.yaml sign_file

echo "what is skipped is named"
ln -s nowhere "$one/dangling.yaml"
touch "$one/notes.txt"
wait_for 30 told 'dangling.yaml: it is a symbolic link that leads nowhere'
for name in notes.txt .hidden.yaml z.yaml; do wait_for 30 grep -q " $name is skipped" "$(member_log 1)"; done

echo "a changed Job is replaced, but not by an invalid one"
job() { echo "{apiVersion: batch/v1, kind: Job, metadata: {name: migrate, namespace: shop},
  spec: {template: {spec: {restartPolicy: $2, containers: [{name: c, image: $1}]}}}}" | tee "$one/job.yaml" >"$two/job.yaml"; }
job_image() { mk 1 -n shop get job migrate -o 'jsonpath={.spec.template.spec.containers[0].image}'; }
job one Never
wait_equal 30 one job_image
job two Sometimes
wait_for 30 told 'job.yaml: Job migrate: .*Sometimes'
check_equal "$(job_image)" one
job two Never
wait_equal 60 two job_image

echo "a link that is switched, which inotify does not see"
mkdir release-1 release-2
prices 'tea: one' >release-1/prices.yaml
ln -s release-1 current
ln -s "$PWD/current" "$two/app"
wait_equal 30 '{"tea":"one"}' data
prices 'tea: two' >release-2/prices.yaml
ln -sfn release-2 current
wait_equal 60 '{"tea":"two"}' data

echo "a restart changes nothing"
before=$(versions) job_uid=$(mk 1 -n shop get job migrate -o 'jsonpath={.metadata.uid}')
member_end 1 TERM
member_start 1
wait_equal 30 2 grep -c "more/shop.yml is applied" "$(member_log 1)"
wait_equal 30 4 grep -c "web.yaml is applied" "$(member_log 1)"
check_equal "$(versions)" "$before"
check_equal "$(mk 1 -n shop get job migrate -o 'jsonpath={.metadata.uid}')" "$job_uid"
check_equal "$(mk 1 -n shop get deployment web -o 'jsonpath={.metadata.generation}')" "$generation"

echo "a disabled file loses its objects, except those with data and those of others"
map() { echo "{apiVersion: v1, kind: ConfigMap, metadata: {name: $1}}"; }
mk 1 create configmap manual
member_end 1 TERM
map helm >"$one/helm.yaml"
printf -- '---\n%s\n' "$(map manual)" "$(map unwanted)" >"$one/more/extra.yaml"
member_start 1 --disable helm,extra,shop
wait_for 30 grep "more/shop.yml is disabled" "$(member_log 1)"
check_equal "$(mk 1 get configmap helm manual unwanted --ignore-not-found -o name | xargs)" "configmap/helm configmap/manual"
check_equal "$(mk 1 -n shop get secret/key service/web --ignore-not-found -o name)" secret/key
grep "Namespace shop stays" "$(member_log 1)"
member_end 1 TERM
rm "$one/more/extra.yaml"
member_start 1
wait_for 30 mk 1 -n shop get service web

echo "deleting"
check_equal "$(mkatena 2 manifest delete app/prices.yaml --dry-run)" "ConfigMap shop/prices would be deleted"
check_equal "$(mkatena 2 manifest delete app/prices.yaml --dry-run -o json | jq -r '.items[].name')" prices
check_equal "$(mkatena 2 manifest delete app/prices.yaml)" "ConfigMap shop/prices deleted"
check_fails "no object was created from it" mkatena 2 manifest delete app/prices.yaml
check_fails "specify a file in" mkatena 1 manifest delete ../node.json
check_equal "$(mkatena 1 manifest delete "$one/more/shop.yml" | xargs)" \
    "Secret shop/key deleted Service shop/web deleted Namespace shop deleted"
check_equal "$(ls "$one/more")" shop.yml.deleted

echo "a file is deleted while it is being applied"
mk 1 create namespace bulk
printf -- '---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: m%s, namespace: bulk, labels: {a: b}}}\n' {1..400} >"$one/bulk.yaml"
wait_for 60 mk 1 -n bulk get configmap m1
check_equal "$(mkatena 1 manifest delete bulk.yaml | wc -l)" 400
check_no_output mk 1 -n bulk get configmaps -l a=b -o name
