# A server answers a person from its own state only with a warning, and one that cannot be current answers 503.
#
# Tier: full
# Areas: partitions, consensus, api
. "$ROOT/e2e/lib/faults.sh"
MAPS=/api/v1/namespaces/default/configmaps
WIDGETS=/apis/example.com/v1/widgets
WARNING="has no quorum"
net_begin 3
disk_attach 3
for i in 1 2 3; do net_node_start "$i"; done
for i in 1 2 3; do wait_equal 120 3 net_acting "$i"; done
nk 1 config view --raw --flatten -o json | jq -r '.users[0].user | .["client-certificate-data", "client-key-data"] | @base64d' >admin.pem
# ask PATH CURL-OPTION...: node 3, without kubectl's retries.
ask() { curl -ksi --cert admin.pem "https://10.99.0.3:6443$1" "${@:2}"; }
create() { ask "$1" -H 'Content-Type: application/json' -d "{\"metadata\": {\"name\": \"$2\"}}"; }
check_warned() { for text in "HTTP/1.1 $1" "$WARNING"; do check_contains "$2" "$text"; done; }
nk 1 create namespace loose
nk 1 label namespace loose katena.io/partition-policy=Available

echo "with a quorum, a write is final and has no warning"
answer=$(create $MAPS first | tr -d '\r')
check_output_lacks Warning echo "$answer"
check_contains "$(ask "/katena/v1/tx/$(sed -n 's/^Katena-Tx: //p' <<<"$answer")")" irreversible
wait_for 60 net_agree

# start_without_peers NAME: node 3 misses the creation of that ConfigMap.
start_without_peers() {
    net_end 3 KILL
    nk 1 create configmap "$1"
    net_cut "1 2" 3
    net_node_start 3
}

echo "after a start without the others, each answer has the warning"
start_without_peers missed
check_warned 404 "$(ask $MAPS/missed)"
check_warned 200 "$(ask $MAPS/first)"
check_warned 200 "$(ask "$MAPS?watch=1&timeoutSeconds=1")"
check_warned 404 "$(ask $WIDGETS)"
check_warned 409 "$(create $MAPS first)"
answer=$(create $MAPS alone)
check_warned 201 "$answer"
check_equal "$(grep -c "$WARNING" <<<"$answer")" 1
check_output_lacks Warning ask /api/v1/namespaces/loose/configmaps
net_heal
wait_for 60 nk 1 get configmap alone
wait_for 60 net_agree

echo "a request that waits for the others gets the current state"
nk 1 create -f - <<<"{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, metadata: {name: reader}, rules: [{apiGroups: [''], resources: [configmaps], verbs: [get]}]}"
nk 1 create serviceaccount former
nk 1 create rolebinding former --role reader --serviceaccount default:former
token=$(nk 1 create token former)
wait_for 60 net_agree
start_without_peers awaited
nk 1 delete serviceaccount former
nk 1 create rolebinding newcomer --role reader --user newcomer
ask $MAPS/awaited >object &
ask $MAPS/first -H 'Impersonate-User: newcomer' >permitted &
curl -ksi -H "Authorization: Bearer $token" "https://10.99.0.3:6443$MAPS/awaited" >revoked &
create $MAPS awaited >duplicate &
net_heal
wait
# On a busy machine the server may have given up before the heal, and must have said so then.
grep -qE "HTTP/1.1 200|$WARNING" object || violated "a stale read: $(cat object)"
grep -qE "HTTP/1.1 200|Retry-After|$WARNING" permitted || violated "a stale refusal: $(cat permitted)"
grep -qE "HTTP/1.1 (401|503)" revoked || violated "a revoked token is served: $(cat revoked)"
grep -qE "HTTP/1.1 409|$WARNING" duplicate || violated "an object was created twice: $(cat duplicate)"
wait_for 60 net_agree

echo "a server whose disk has failed sends people elsewhere"
disk_abort 3
wait_for 60 nk 1 create configmap unseen
answer=$(ask $MAPS/unseen)
for text in "HTTP/1.1 503" "Connection: close" "node3 is not ready"; do check_contains "$answer" "$text"; done
net_end 3 KILL
