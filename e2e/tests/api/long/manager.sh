# Two replicas of a controller-runtime manager (test/operator), as a service account: a definition with two versions,
# its three webhooks behind a Service, the election, and a change of the storage version.
#
# Tier: release
# Areas: api
# Tools: manager
address=$(k get endpoints kubernetes -n default -o 'jsonpath={.subsets[0].addresses[0].ip}')
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=banners \
    -addext "subjectAltName=DNS:banners.$NS.svc" -keyout tls.key -out tls.crt
declare -A ports=([one]=19441 [two]=19442) pids
trap 'kill -KILL "${pids[@]}" || true; k delete --ignore-not-found mutatingwebhookconfiguration/banners \
    validatingwebhookconfiguration/banners' EXIT

client() { echo "{service: {namespace: $NS, name: banners, path: $1}, caBundle: $(base64 -w0 tls.crt)}"; }
# version NAME FIELD STORAGE
version() {
    echo "{name: $1, served: true, storage: $3, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, properties: {
        spec: {type: object, properties: {$2: {type: string}, color: {type: string}}},
        status: {type: object, x-kubernetes-preserve-unknown-fields: true}}}}}"
}
define() {
    k apply -f - <<YAML
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: banners.operator.example.com}
spec:
  group: operator.example.com
  scope: Namespaced
  names: {plural: banners, kind: Banner}
  conversion: {strategy: Webhook, webhook: {conversionReviewVersions: [v1], clientConfig: $(client /convert)}}
  versions: [$1]
YAML
}
# webhook KIND VERB OPERATIONS
webhook() {
    k create -f - <<YAML
apiVersion: admissionregistration.k8s.io/v1
kind: $1WebhookConfiguration
metadata: {name: banners}
webhooks:
- name: $2.operator.example.com
  clientConfig: $(client "/$2-operator-example-com-v1-banner")
  rules: [{operations: [$3], apiGroups: [operator.example.com], apiVersions: [v1], resources: [banners]}]
  sideEffects: None
  admissionReviewVersions: [v1]
YAML
}
replica_start() {
    "$TOOLS/manager/manager" --kubeconfig account.yaml --name "$1" --namespace "$NS" --address "$address" \
        --port "${ports[$1]}" >>"$1.log" 2>&1 &
    pids[$1]=$!
    wait_for 60 curl -ks "https://$address:${ports[$1]}/"
    k create -f - <<YAML
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: $1, labels: {kubernetes.io/service-name: banners}}
addressType: IPv4
ports: [{name: https, port: ${ports[$1]}}]
endpoints: [{addresses: [$address]}]
YAML
}
# replica_end NAME SIGNAL
replica_end() {
    k delete endpointslice "$1"
    kill "-$2" "${pids[$1]}"
    wait "${pids[$1]}" || [ "$2" = KILL ]
}
# banner VERSION NAME SPEC MANAGER
banner() {
    k apply --server-side --field-manager "$4" -f - <<<"
{apiVersion: operator.example.com/$1, kind: Banner, metadata: {name: $2}, spec: {$3}}"
}
at() { k get "banners.$1.operator.example.com" "$2" -o "jsonpath=$3"; }
shown() { k get configmap "$1" -o 'jsonpath={.data.text}'; }

k create -f - <<<'{"apiVersion": "v1", "kind": "Service", "metadata": {"name": "banners"}, "spec": {"ports": [{"name": "https", "port": 443}]}}'
define "$(version v1beta1 message true), $(version v1 text false)"
webhook Mutating mutate 'CREATE, UPDATE'
webhook Validating validate 'CREATE, UPDATE, DELETE'
k create serviceaccount banners
k create role banners --verb=get,list,watch,create,update,patch \
    --resource=banners,banners/status,configmaps,leases,events,events.events.k8s.io
k create rolebinding banners --role=banners --serviceaccount="$NS:banners"
k config view --raw --minify -o json | jq --arg token "$(k create token banners)" '.users[0].user = {token: $token}' >account.yaml

echo "without the operator, nothing is written"
check_fails "failed calling webhook" banner v1 old 'text: hello' early
replica_start one
wait_for 60 k wait lease/banners '--for=jsonpath={.spec.holderIdentity}'
replica_start two

echo "webhooks for v1 hear of an object of v1beta1"
banner v1beta1 old 'message: hello' early
wait_equal 60 "hello blue one True" at v1 old '{.spec.text} {.spec.color} {.status.operator} {.status.conditions[0].status}'
check_equal "$(shown old)" hello
wait_equal 60 'it says "hello"' k get events --field-selector involvedObject.name=old -o 'jsonpath={.items[0].message}'
check_contains "$(banner v1 new '' late 2>&1)" "Warning: the banner is empty"
check_fails 'spec.color: Forbidden: it was painted blue' banner v1beta1 old 'message: hello, color: red' early

echo "who owns a field owns it under its other name, too"
check_fails 'conflict with "early"' banner v1 old 'text: bye' late
banner v1beta1 old 'message: good morning' early
wait_equal 60 "good morning" shown old

echo "a child comes back"
k delete configmap old
wait_equal 60 "good morning" shown old

echo "a leader that stops hands over; one that is killed is waited for"
check_output_lacks "Starting workers" cat two.log
replica_end one TERM
wait_equal 60 two at v1 old '{.status.operator}'
replica_start one
replica_end two KILL
wait_equal 90 one at v1 old '{.status.operator}'
check_equal "$(k get lease banners -o 'jsonpath={.spec.leaseTransitions}')" 2

echo "the objects move to v1, and v1beta1 goes"
define "$(version v1beta1 message false), $(version v1 text true)"
check_fails "must remain in spec.versions" define "$(version v1 text true)"
k patch banner old new --type=merge -p '{}'
k patch crd banners.operator.example.com --subresource=status --type=merge -p '{"status": {"storedVersions": ["v1"]}}'
define "$(version v1 text true)"
check_equal "$(at v1 old '{.spec.text}')" "good morning"
banner v1 old 'text: bye' late
wait_equal 60 bye shown old

echo "objects go when their operator has let them, and their children with them"
check_contains "$(k delete banner old --timeout=60s 2>&1)" "Warning: the banner comes down"
k delete crd banners.operator.example.com --timeout=60s
[[ -e down-old && -e down-new ]] || fail "an object went before its operator had let it go"
k wait --for=delete configmap/old configmap/new --timeout=60s
check_output_lacks "is forbidden" cat one.log two.log
