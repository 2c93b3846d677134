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

# An agent may be behind NAT, so it is scraped through a server. The first rule is the chart's own.
kubelet:
  serviceMonitor:
    attachMetadata: {node: true}
    relabelings: &agents
    - {action: replace, sourceLabels: [__metrics_path__], targetLabel: metrics_path}
    - {action: replace, sourceLabels: [__address__], targetLabel: instance}
    - action: replace
      sourceLabels: [__meta_kubernetes_node_annotationpresent_katena_io_agent_key, __meta_kubernetes_node_name]
      regex: true;(.+)
      targetLabel: __param_node
    - {action: replace, sourceLabels: [__param_node], regex: .+, targetLabel: __address__, replacement: "kubernetes.default.svc:443"}
    cAdvisorRelabelings: *agents
    probesRelabelings: *agents
    resourceRelabelings: *agents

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
