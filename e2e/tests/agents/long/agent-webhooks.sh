# A server that is not in the pod network reaches webhooks, aggregated APIs, proxied ports and the pods of an objective: on another
# server, on an agent of its own, and on an agent of the other server.
#
# Tier: long
# Areas: agents, api
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/extension.sh"
trap 'extension_stop; net_finish' EXIT
NET_OPTIONS=()
k() { nk "${AT:-1}" -n "$NS" "$@"; }
net_begin 4
for i in 3 4; do net_give_busybox $i; done
for i in 1 2; do net_node_start $i --control-plane-only; done
net_node_start 3
wait_equal 120 3 net_acting 1
net_agent_start 4
k create namespace "$NS"

register() {
    k create -f - <<YAML
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: extension}
webhooks:
- name: sign.example.com
  clientConfig: {service: {namespace: $NS, name: extension, path: /sign}, caBundle: $(extension_ca)}
  rules: [{operations: [CREATE], apiGroups: [""], apiVersions: [v1], resources: [secrets]}]
  sideEffects: None
  admissionReviewVersions: [v1]
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: {name: v1.kites.example.com}
spec: {version: v1, group: kites.example.com, groupPriorityMinimum: 100, versionPriority: 100,
       service: {namespace: $NS, name: extension}, caBundle: $(extension_ca)}
YAML
}
signer() { k create secret generic s --from-file large --dry-run=server -o 'jsonpath={.metadata.annotations.by}'; }
head -c 700000 /dev/urandom >large

for i in 3 4; do
    echo "a pod on node$i"
    wait_for 60 k run "pod$i" --image katena.local/busybox:1 --overrides "{\"spec\": {\"nodeName\": \"node$i\"}}" --port 80 --expose -- \
        sh -c "echo up >/index.html; httpd; exec sleep 900$i"
    k wait --for=condition=Ready "pod/pod$i" --timeout=120s
    address=$(k get pod "pod$i" -o 'jsonpath={.status.podIP}')
    extension_start_at "$address" "node$i" nsenter --net --target "$(pgrep -xf "sleep 900$i")"
    register
    for AT in 1 2; do
        check_no_output in_net $AT ip route show root 10.42.0.0/16
        wait_contains 60 system:admin signer
        wait_contains 60 askedBy k get --raw "/apis/kites.example.com/v1/namespaces/$NS/kites"
        check_contains "$(k get --raw "/api/v1/namespaces/$NS/pods/https:pod$i:$(<port)/proxy/apis/kites.example.com/v1")" kites
    done
    jq -n --arg name "pod$i" '{apiVersion: "katena.io/v1alpha1", kind: "ServiceObjective", metadata: {$name},
        spec: {service: $name, availability: "99%", everySeconds: 5, latencyMillis: 2000}}' | k create -f -
    wait_equal 120 Met k get "slo/pod$i" -o 'jsonpath={.status.current}'
    extension_stop
    for AT in 1 2; do check_fails "failed to call webhook" signer; done
    k delete service/extension endpointslice/extension mutatingwebhookconfiguration/extension apiservice/v1.kites.example.com --ignore-not-found
done
