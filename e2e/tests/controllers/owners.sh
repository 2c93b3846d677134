# Owners and dependents among the objects of an aggregated server, also one that fails.
#
# Tier: full
# Areas: controllers
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=harbour -keyout tls.key -out tls.crt
echo fine >mood
python3 "$ROOT/e2e/fakes/harbour.py" . &
harbour=$!
trap 'kill $harbour || true; members_finish' EXIT
member_start 1
wait_for 60 test -s port
ships=/apis/harbour.example.com/v1/namespaces/default/ships
declare -A paths=([Ship]=$ships [ConfigMap]=/api/v1/namespaces/default/configmaps)
declare -A versions=([Ship]=harbour.example.com/v1 [Tide]=harbour.example.com/v1 [ConfigMap]=v1) references

# reference KIND NAME UID
reference() {
    references[$2]="{\"apiVersion\": \"${versions[$1]}\", \"kind\": \"$1\", \"name\": \"$2\", \"uid\": \"$3\", \"blockOwnerDeletion\": true}"
}
# new KIND NAME [OWNER [FINALIZER]]
new() {
    local made
    made=$(mk 1 create --raw "${paths[$1]}" -f - <<<"{\"metadata\": {\"name\": \"$2\",
        \"ownerReferences\": [${3:+${references[$3]}}], \"finalizers\": [${4:+\"$4\"}]}}")
    reference "$1" "$2" "$(jq -r .metadata.uid <<<"$made")"
}
# Each object by its name, with its owners behind "<", and "!" if it is being deleted.
names() {
    mk 1 get --raw "${paths[$1]}" | jq -r '[.items[].metadata | select(.name != "kube-root-ca.crt") |
        ([.name, .ownerReferences[]?.name] | join("<")) + (if .deletionTimestamp then "!" else "" end)] | join(" ")'
}
all() { echo "$(names Ship) / $(names ConfigMap)"; }
remove() { mk 1 delete --wait=false "$@"; }

mk 1 create service externalname harbour --external-name localhost
mk 1 create -f - <<YAML
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.harbour.example.com}
spec: {version: v1, group: harbour.example.com, groupPriorityMinimum: 100, versionPriority: 100,
       service: {namespace: default, name: harbour, port: $(cat port)}, insecureSkipTLSVerify: true}
YAML
wait_for 60 grep -q 'ships?watch' asked

# What names a kind that can't be watched stays to the end.
reference Tide ebb 1
new ConfigMap z ebb
new ConfigMap a
new Ship b a
new Ship c b
new ConfigMap d c
remove configmap a
wait_equal 60 " / z<ebb" all

new Ship e
new ConfigMap f e
new Ship g e
remove ship e --cascade=orphan
wait_equal 60 "g / f z<ebb" all

new Ship h f example.com/anchor
new ConfigMap i g example.com/anchor
remove configmap/f ship/g --cascade=foreground
wait_equal 60 "g! h<f! / f! i<g! z<ebb" all
mk 1 patch ship/h configmap/i --type merge -p '{"metadata": {"finalizers": null}}'
wait_equal 60 " / z<ebb" all

# A server that knows no path has not said that an owner is gone.
new Ship j
echo lost >mood
new ConfigMap k j
wait_for 60 grep -q 'garbage .*|j|.*APIService' "$(member_log 1)"
echo fine >mood
wait_equal 60 "j / k<j z<ebb" all

# What no watch has told, a list does.
echo deaf >mood
new Ship l
new ConfigMap m l
wait_for 60 grep -q "deaf GET $ships/l" asked
remove ship l
wait_equal 60 "j / k<j z<ebb" all
echo fine >mood

# What happened while the node was down. A definition of the same name has no say.
mk 1 create -f - <<YAML
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: ships.harbour.example.com}
spec: {group: harbour.example.com, scope: Namespaced, names: {plural: ships, kind: Ship},
       versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]}
YAML
new Ship n
new ConfigMap o n
new Ship p n
new Ship q j
member_end 1 TERM
curl -ksf -X DELETE "https://127.0.0.1:$(cat port)$ships/n"
member_start 1
wait_equal 60 "j q<j / k<j z<ebb" all
check_fails "" grep tides asked

# A slow server does not keep the node from ending.
echo crawls >mood
mk 1 create namespace slow
remove namespace slow
wait_for 60 grep -q "crawls GET .*/namespaces/slow/" asked
member_end 1 TERM
