# katena undo: a namespace with a database, kubectl runs, Helm revisions, and a tenant. long/undo-cases has the rarer cases.
#
# Tier: full
# Areas: history
# Tools: postgres
# Variants: tsan
. "$ROOT/e2e/lib/undo.sh"
wait_for 120 "$KATENA" image import --data-dir "$DATA_DIR" "$ROOT/build/images/apps/postgres.tar"

echo "a deleted namespace comes back with its rows, and its finished Job does not run again"
database | k apply -f -
k create job once --image katena.local/busybox:1 -- true
k create serviceaccount app
token_config "$(k create token app)" >app.conf
k --kubeconfig app.conf get --raw /api >/dev/null
wait_for 60 k patch serviceaccount default -p '{"imagePullSecrets": [{"name": "registry"}]}'
wait_for 120 sql 'create table orders as select generate_series(1, 1000) as n'
k wait --for=condition=Complete job/once --timeout=120s
finished=$(field job/once '{.status.completionTime}')
address=$(field service/db '{.spec.clusterIP}')
k delete namespace "$NS" --wait=false
plan=$("$KATENA" undo --dry-run)
echo "$plan"
check_contains "$plan" "PersistentVolumeClaim $NS/data-db-0: with its data from the trash"
check_fails "pass --yes" "$KATENA" undo
check_fails NotFound k get namespace "$NS"
undo
wait_equal 120 500500 sql 'select sum(n) from orders'
check_equal "$(field job/once '{.status.completionTime}')" "$finished"
check_equal "$(k get pods -o name)" pod/db-0
check_equal "$(field service/db '{.spec.clusterIP}')" "$address"
check_equal "$(field serviceaccount/default '{.imagePullSecrets[0].name}')" registry
k get serviceaccount app
check_fails "must be logged in" k --kubeconfig app.conf get --raw /api

echo "one kubectl run is one unit; later changes stay, and those that collide are named"
settings() {
    printf -- '---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: %s}, data: {db: %s, size: %s}}\n' a "$@" b "$@" | k apply -f -
}
values() { k get configmap a b -o 'jsonpath={range .items[*]}{.data.db},{.data.size};{end}'; }
settings good small
before=$(now)
settings typo small
typo=$(last_change)
settings typo large
undo "${typo:0:12}"
check_equal "$(values)" "good,large;good,large;"
check_contains "$(undo "$typo")" "nothing to undo"
undo
check_equal "$(values)" "typo,large;typo,large;"
k patch configmap b -p '{"data": {"db": "other"}}'
check_fails "ConfigMap $NS/b: changed later, and kept: data.db" undo "$typo"
check_equal "$(values)" "good,large;other,large;"

echo "a namespace goes back to a time"
k delete configmap a
k create configmap c
k patch secret db -p '{"stringData": {"password": "nougat"}}'
check_output_lacks "$(printf marzipan | base64)" undo --namespace "$NS" --to "$before"
check_equal "$(values)" "good,small;good,small;"
check_equal "$(field secret/db '{.data.password}' | base64 -d)" marzipan
check_fails NotFound k get configmap c

echo "one Helm revision is one unit, and Helm goes on afterwards"
mkdir -p chart/templates
printf 'apiVersion: v2\nname: demo\nversion: 0.1.0\n' >chart/Chart.yaml
printf 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: demo}\ndata: {color: {{ .Values.color }} }\n' >chart/templates/a.yaml
printf 'apiVersion: v1\nkind: ServiceAccount\nmetadata: {name: {{ .Values.color }} }\n' >chart/templates/b.yaml
h() { HOME=$TEST_DIR "$HELM" -n "$NS" "$@"; }
release() { echo "$(h history demo -o json | jq -j '.[] | .status + " "')$(field configmap/demo '{.data.color}')"; }
h install demo ./chart --set color=red
h upgrade demo ./chart --set color=green
undo
check_equal "$(release)" "deployed red"
check_equal "$(k get serviceaccount red green --ignore-not-found -o name)" serviceaccount/red
h upgrade demo ./chart --set color=blue
h uninstall demo
undo
check_equal "$(release)" "superseded deployed blue"
h upgrade demo ./chart --set color=white

echo "the caller needs the permissions"
user_config viewer view
user_config editor edit
k delete configmap/a secret/db
deletion=$(last_change)
check_fails "no transaction $deletion that you may read" undo --kubeconfig viewer.conf "$deletion"
check_fails 'cannot create resource "configmaps"' undo --kubeconfig viewer.conf -n "$NS" configmap/a
check_output_lacks system:admin undo --kubeconfig editor.conf "$deletion"
k get configmap/a secret/db
