# Admission webhooks behind a Service: one changes objects, one guards exec, one never answers.
#
# Tier: full
# Areas: api
# shellcheck source=e2e/lib/extension.sh
. "$ROOT/e2e/lib/extension.sh"
trap 'extension_stop; k delete mutatingwebhookconfigurations,validatingwebhookconfigurations -l "test=$NS"' EXIT
extension_start

# webhook KIND PATH OPERATION RESOURCES SECONDS
webhook() {
    k create -f - <<YAML
apiVersion: admissionregistration.k8s.io/v1
kind: ${1}WebhookConfiguration
metadata: {name: $2, labels: {test: $NS}}
webhooks:
- name: $2.example.com
  clientConfig: {service: {namespace: $NS, name: extension, path: /$2}, caBundle: $(extension_ca)}
  rules: [{operations: [$3], apiGroups: [""], apiVersions: [v1], resources: [$4]}]
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: $NS}}
  timeoutSeconds: $5
  sideEffects: None
  admissionReviewVersions: [v1]
YAML
}
webhook Mutating sign CREATE "configmaps, pods" 30
webhook Validating guard CONNECT pods/exec 30
webhook Validating silent CREATE secrets 1

k create deployment web --image=katena.local/busybox:1 -- sh -c 'trap exit TERM; sleep 600 & wait'
check_contains "$(k create configmap a --as ann --as-group system:masters 2>&1)" "Warning: signed"
check_equal "$(k get configmap a -o 'jsonpath={.metadata.annotations.by}')" ann
check_fails '/silent?timeout=1s": context deadline exceeded' k create secret generic s

k rollout status deployment web --timeout=120s
check_equal "$(k get pods -o 'jsonpath={.items[0].metadata.annotations.by}')" system:serviceaccount:kube-system:replicaset-controller
check_contains "$("$KATENA" chain log --all -n "$NS")" system:serviceaccount:kube-system:deployment-controller
check_equal "$(k exec deployment/web -- echo hello)" hello
check_fails 'admission webhook "guard.example.com" denied the request: no rm x' k exec deployment/web -- rm x

echo "another program takes over, and a request that is at a webhook is not made to come again"
webhook Validating slow CREATE resourcequotas 30
# The second comes when the node has seen a lull, and has begun to stop.
printf '{"apiVersion": "v1", "kind": "ResourceQuota", "metadata": {"name": "%s"}}' first second | k create -f - &
creating=$!
wait_for 60 test -s asked
node_configure
wait $creating
check_equal "$(xargs <asked)" "first second"

k delete endpointslice extension
check_fails 'no endpoints available for service "extension"' k create configmap b
