# An APIService: its server is found, recognizes the API, hears who asks, streams, and is emptied with a namespace.
#
# Tier: full
# Areas: api
# shellcheck source=e2e/lib/extension.sh
. "$ROOT/e2e/lib/extension.sh"
discovered() { k get --raw /apis | grep -c "kites.example.com\|boats.example.com\|external.metrics" || true; }
trap 'extension_stop; k delete apiservices -l "test=$NS"; wait_equal 60 0 discovered' EXIT
reason() { k get apiservice "$1" -o 'jsonpath={.status.conditions[0].reason}'; }

# register VERSION GROUP
register() {
    k create -f - <<YAML
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: $1.$2, labels: {test: $NS}}
spec: {version: $1, group: $2, groupPriorityMinimum: 100, versionPriority: 100,
       service: {namespace: $NS, name: extension}, insecureSkipTLSVerify: true}
YAML
}
trust() { k patch apiservice "$name" -p '{"spec": {"insecureSkipTLSVerify": false, "caBundle": "'"$1"'"}}'; }

name=v1.kites.example.com
path=/apis/kites.example.com/v1/namespaces/$NS/kites
wait_equal 60 Local reason v1.apps
register v1 kites.example.com
wait_equal 60 ServiceNotFound reason $name
check_contains "$(k get --raw /metrics | grep ^aggregator_)" "aggregator_unavailable_apiservice{name=\"$name\"} 1"
check_fails ServiceUnavailable k get --raw "$path"

k get -n kube-system configmap extension-apiserver-authentication \
    -o 'jsonpath={.data.requestheader-client-ca-file}' >"$TEST_DIR/clients.crt"
extension_start
k config view --raw -o 'jsonpath={.users[0].user.client-certificate-data}' | base64 -d >admin.crt
check_fails "unable to get local issuer" openssl verify -CAfile clients.crt admin.crt
trust ""
wait_equal 60 FailedDiscoveryCheck reason $name
check_fails ServiceUnavailable k get --raw "$path"
trust "$(extension_ca)"
wait_equal 60 Passed reason $name
check_contains "$(k get --raw /metrics | grep ^aggregator_)" "aggregator_unavailable_apiservice{name=\"$name\"} 0"

check_equal "$(k api-resources --api-group=kites.example.com -o name)" kites.kites.example.com
check_contains "$(k get --raw /apis/kites.example.com)" '"groupVersion":"kites.example.com/v1"'
check_fails 'cannot list resource "kites"' k get kites --as ann
check_equal "$(k get kites --as ann --as-group system:masters -o 'jsonpath={.items[0].askedBy[*]}')" \
    "ann system:masters system:authenticated"
check_contains "$(echo '{"colour": "blue"}' | k create --raw "$path" -f -)" blue
"$KUBECTL" get --raw "$path?watch=true" >events &
wait_for 60 grep -q ADDED events
kill $!
check_fails "attempted to redirect" k get --raw "$path/moved"
check_fails "within the allotted timeout" k get --raw "$path/silent?timeout=100ms"
k config view --raw -o 'jsonpath={.users[0].user.client-key-data}' | base64 -d >admin.key
server=$(k config view -o 'jsonpath={.clusters[0].cluster.server}')
check_equal "$(curl -ksi --cert admin.crt --key admin.key "$server$path/busy" | grep -i '^retry\|^cache' | tr -d '\r' | xargs)" \
    "Retry-After: 7 Cache-Control: max-age=3"
# Nothing follows an answer that has no body, as when kubectl's copy of OpenAPI is still good.
for ask in "GET $path/bare/204" "GET $path/bare/304" "HEAD $path/bare/200"; do
    printf '%s HTTP/1.1\r\nHost: a\r\n\r\nGET /version HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n' "$ask" |
        openssl s_client -quiet -connect "${server#https://}" -cert admin.crt -key admin.key >answers 2>/dev/null || true
    check_contains "$(head -1 answers)" "${ask: -3}"
    check_equal "$ask: $(grep -c $'^0\r$' answers || true)" "$ask: 0"
done

# Who may have one name may select it, and the server is told so first.
k create role red --verb list --resource kites --resource-name red
k create rolebinding red --role red --user ann
wait_for 60 k get kites --as ann --field-selector metadata.name=red
check_contains "$(k get --as ann --raw "$path?FIELDSELECTOR=metadata.name=red")" '"fieldSelector=metadata.name%3Dred&'
check_fails Forbidden k get kites --as ann --field-selector metadata.name=blue
check_fails Forbidden k get kites --as ann --field-selector metadata.name!=red

# A server that fails its check is asked nothing else.
register v2 kites.example.com
wait_equal 60 FailedDiscoveryCheck reason v2.kites.example.com
refused() { k get --raw "${path/v1/v2}" 2>&1 | grep -c 'ServiceUnavailable.*bad status 500' || true; }
wait_equal 60 1 refused
k delete apiservice v2.kites.example.com

# As adapters for autoscalers do.
register v1beta1 external.metrics.k8s.io
k create deployment mill --image=katena.local/busybox:1 -- sh -c 'trap exit TERM; sleep 600 & wait'
k create -f - <<YAML
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: mill}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: mill}
  maxReplicas: 3
  metrics: [{type: External, external: {metric: {name: wind}, target: {type: AverageValue, averageValue: 10}}}]
YAML
wait_equal 90 2 k get deployment mill -o 'jsonpath={.spec.replicas}'

# As metrics-server does.
register v1beta1 metrics.k8s.io
check_contains "$(k get --raw /apis/metrics.k8s.io/v1beta1/nodes)" askedBy
k delete apiservice v1beta1.metrics.k8s.io
check_contains "$(k get --raw /apis/metrics.k8s.io/v1beta1/nodes)" NodeMetricsList

# A namespace goes with what other servers have in it, and waits for their finalizers.
register v1 boats.example.com
wait_equal 60 Passed reason v1.boats.example.com
condition() { k get namespace "$1" -o "jsonpath={.status.conditions[?(@.type=='$2')].$3}"; }
mkdir -p "$NS"-{a,b}/{sails,ropes}
touch "$NS"-{a,b}/sails/{main,jib} "$NS-a"/ropes/{"why? not",u{1..8}}
echo example.com/knot >"$NS-a/ropes/tied"
k create namespace "$NS-a"
k create namespace "$NS-b"
k delete namespace "$NS-a" --wait=false
wait_equal 60 "Some resources are remaining: ropes.boats.example.com has 1 resource instances" \
    condition "$NS-a" NamespaceContentRemaining message
check_contains "$(condition "$NS-a" NamespaceFinalizersRemaining message)" "example.com/knot in 1"
check_equal "$(find "$NS"-? -type f | sort | xargs)" "$NS-a/ropes/tied $NS-b/sails/jib $NS-b/sails/main"
: >"$NS-a/ropes/tied"
k label namespace "$NS-a" look=again || true # the controller may have tried again by itself
k wait namespace "$NS-a" --for delete --timeout 60s

# A server that is down holds it only if it has something to delete.
extension_stop
k delete namespace "$NS-b" --wait=false
wait_equal 60 True condition "$NS-b" NamespaceDeletionContentFailure status
check_contains "$(condition "$NS-b" NamespaceDeletionContentFailure message)" "1 remaining: APIService v1.boats.example.com: "
k delete apiservice v1.boats.example.com
k wait namespace "$NS-b" --for delete --timeout 60s
