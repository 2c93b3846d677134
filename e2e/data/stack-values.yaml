# What long/stack adds to the shipped values: its images, and nothing that would need others.
grafana: {enabled: false, forceDeployDashboards: true}
prometheusOperator:
  image: {registry: katena.local, repository: operator, tag: "1"}
  prometheusConfigReloader:
    image: {registry: katena.local, repository: prometheus-config-reloader, tag: "1"}
  admissionWebhooks: {enabled: false}
  tls: {enabled: false}
prometheus:
  prometheusSpec:
    image: {registry: katena.local, repository: prometheus, tag: "1"}
    version: v3.13.1
alertmanager:
  alertmanagerSpec:
    image: {registry: katena.local, repository: prometheus-alertmanager, tag: "1"}
    version: v0.25.0 # the operator chooses its flags by this, and later releases accept them
kube-state-metrics:
  image: {registry: katena.local, repository: kube-state-metrics, tag: "1"}
prometheus-node-exporter:
  image: {registry: katena.local, repository: prometheus-node-exporter, tag: "1", distroless: false}
