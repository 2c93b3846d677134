# A node starts although a webhook for everything is gone, and catches up once that is deleted.
#
# Tier: long
# Areas: api
trap 'k delete validatingwebhookconfiguration gone --ignore-not-found' EXIT
wait_for 60 k wait nodes --all --for=condition=Ready --timeout=60s
k delete clusterrole system:controller:job-controller
k label nodes --all kubernetes.io/os-
k create -f - <<YAML
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: gone}
webhooks:
- name: gone.example.com
  clientConfig: {service: {namespace: $NS, name: gone}}
  rules: [{operations: ["*"], apiGroups: ["*"], apiVersions: ["*"], resources: ["*/*"]}]
  sideEffects: None
  admissionReviewVersions: [v1]
YAML
node_end TERM
node_start
wait_for 60 grep -qs 'kubelet: register node .* "gone.example.com"' "$E2E_DIR"/*.log
k get clusterrole system:controller:job-controller
k delete validatingwebhookconfiguration gone
wait_equal 60 linux k get nodes -o 'jsonpath={.items[0].metadata.labels.kubernetes\.io/os}'
