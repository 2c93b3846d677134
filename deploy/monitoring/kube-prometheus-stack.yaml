# Values for the Helm chart kube-prometheus-stack. See docs/operations/kube-prometheus-stack.md.

# katena has no such processes. Its controllers' series are in the job apiserver.
kubeEtcd: {enabled: false}
kubeProxy: {enabled: false}
kubeControllerManager: {enabled: false}

# /metrics has the series of all components of a node. These belong to other jobs.
kubeApiServer:
  serviceMonitor:
    metricRelabelings:
    - action: drop
      sourceLabels: [__name__]
      regex: (coredns|kubelet|scheduler|storage_operation|volume_manager)_.*

# The chart looks for the scheduler and CoreDNS in pods. Here they are part of each node's API server, so the endpoints of the
# Service "kubernetes" list them as nodes come and go.
extraManifests:
  katena:
    apiVersion: monitoring.coreos.com/v1
    kind: ServiceMonitor
    metadata:
      name: '{{ .Release.Name }}-katena'
      namespace: '{{ include "kube-prometheus-stack.namespace" . }}'
      labels:
        release: '{{ .Release.Name }}'
    spec:
      namespaceSelector:
        matchNames: [default]
      selector:
        matchLabels: {component: apiserver, provider: kubernetes}
      endpoints:
      - path: /metrics/scheduler
        relabelings: [{action: replace, targetLabel: job, replacement: kube-scheduler}]
        port: https
        scheme: https
        bearerTokenFile: &token /var/run/secrets/kubernetes.io/serviceaccount/token
        tlsConfig: &tls
          caFile: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
          serverName: kubernetes
      - path: /metrics/dns
        relabelings: [{action: replace, targetLabel: job, replacement: coredns}]
        port: https
        scheme: https
        bearerTokenFile: *token
        tlsConfig: *tls
