# katena undo with several nodes: one dies in the middle of an undo, and a kubectl run stays one unit through a merge.
#
# Tier: long
# Areas: history
trap members_finish EXIT
printf 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata, verbs: [create], resources: [{resources: [secrets]}]}]\n' >audit.yaml
member_start 1 --kube-apiserver-arg "audit-policy-file=$TEST_DIR/audit.yaml" --kube-apiserver-arg "audit-log-path=$TEST_DIR/audit.log"
member_join 2 1
member_join 3 1
as_other() { mk "$1" --as other --as-group system:masters "${@:2}"; }
count() { mk "$1" -n shop get "$2" -l set -o name | wc -l; }

mk 1 create namespace shop
for i in $(seq 500); do
    printf -- '---\n{apiVersion: v1, kind: %s, metadata: {name: o%d, labels: {set: all}}}\n' Secret "$i" LimitRange "$i"
done | mk 1 -n shop create -f - >/dev/null
mk 1 delete namespace shop

echo "the node dies while a webhook holds up the second half"
python3 -u -c 'import signal, socket
server = socket.create_server(("127.0.0.1", 0))
print(server.getsockname()[1])
connection = server.accept()
print("called")
signal.pause()' >webhook.out &
webhook=$!
wait_for 60 test -s webhook.out
as_other 1 create -f - <<YAML
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: slow}
webhooks: [{name: slow.undo.example, sideEffects: None, admissionReviewVersions: [v1], timeoutSeconds: 30,
  clientConfig: {url: "https://127.0.0.1:$(head -1 webhook.out)"},
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [limitranges]}]}]
YAML
mkatena 1 undo --yes >first.out 2>&1 &
first=$!
wait_for 60 grep called webhook.out
wait_equal 60 500 count 2 secrets
member_end 1 KILL
kill $webhook
! wait $first || fail "the interrupted undo reported success"
check_contains "$(tail -3 first.out)" "Repeat the command"
check_equal "$(jq -s 'map(select(.requestURI == "/katena/v1/undo/apply" and .user.username == "system:admin").objectRef.name) | unique | length' audit.log)" 500
as_other 2 delete validatingwebhookconfiguration slow
check_contains "$(mkatena 2 undo --yes | sed -n 1p)" "Finish the undo"
check_equal "$(count 2 secrets) $(count 2 limitranges)" "500 500"

echo "both halves are one change"
mkatena 2 undo --yes >/dev/null
mk 2 wait --for=delete namespace/shop --timeout=120s
mkatena 2 undo --yes >/dev/null
check_equal "$(count 2 secrets) $(count 2 limitranges)" "500 500"

echo "a run that a merge has replayed is undone as a whole"
member_start 1
wait_equal 60 500 count 1 limitranges
member_end 1 TERM
as_other 2 -n shop label secret o1 o2 side=majority
mkatena 2 wait -n shop secret/o2
member_end 2 TERM
member_end 3 TERM
member_start 1
wait_for 60 mk 1 -n shop label secret o1 o2 mistake=yes
member_start 2
member_start 3
labelled() { mk 2 -n shop get secrets -l "$1" -o name | xargs; }
wait_equal 120 "secret/o1 secret/o2" labelled side,mistake
mkatena 2 undo --yes
check_equal "$(labelled 'side,!mistake')" "secret/o1 secret/o2"
