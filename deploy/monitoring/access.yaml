# A token for Prometheus, which may read /metrics and nothing else of the cluster.
apiVersion: v1
kind: ServiceAccount
metadata: {name: katena-metrics, namespace: kube-system}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata:
  name: katena-metrics
  namespace: kube-system
  annotations: {kubernetes.io/service-account.name: katena-metrics}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: katena-metrics}
rules:
  - {nonResourceURLs: [/metrics], verbs: [get]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: katena-metrics}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: katena-metrics}
subjects:
  - {kind: ServiceAccount, name: katena-metrics, namespace: kube-system}
