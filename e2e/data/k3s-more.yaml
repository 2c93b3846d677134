# Follows k3s.yaml, as further items of its list, where the source is a real Kubernetes.
- apiVersion: v1
  kind: Node
  metadata: {name: barn, labels: {kubernetes.io/hostname: barn, node.kubernetes.io/instance-type: k3s, place: barn}}
- {apiVersion: k3s.cattle.io/v1, kind: Addon, metadata: {name: coredns, namespace: kube-system}}
- apiVersion: helm.cattle.io/v1
  kind: HelmChart
  metadata:
    name: gateway-api-crd
    namespace: kube-system
    annotations: {objectset.rio.cattle.io/owner-gvk: "k3s.cattle.io/v1, Kind=Addon", objectset.rio.cattle.io/owner-name: gateway-api-crd}
  spec: {chart: "https://%{KUBERNETES_API}%/static/charts/gateway-api-crd.tgz"}
- apiVersion: helm.cattle.io/v1
  kind: HelmChart
  metadata: {name: own, namespace: kube-system, finalizers: [wrangler.cattle.io/on-helm-chart-remove]}
  spec: {chart: "https://%{KUBERNETES_API}%/static/charts/own.tgz"}
- apiVersion: apiregistration.k8s.io/v1
  kind: APIService
  metadata:
    name: v1beta1.metrics.k8s.io
    annotations: {objectset.rio.cattle.io/owner-gvk: "k3s.cattle.io/v1, Kind=Addon", objectset.rio.cattle.io/owner-name: metrics-apiservice}
  spec:
    {group: metrics.k8s.io, version: v1beta1, groupPriorityMinimum: 100, versionPriority: 100, service: {name: metrics-server, namespace: kube-system}}
- {apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: {name: login, namespace: shop}, spec: {basicAuth: {secret: login}}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: robot, namespace: shop}}
- apiVersion: v1
  kind: Secret
  type: kubernetes.io/service-account-token
  metadata: {name: robot, namespace: shop, annotations: {kubernetes.io/service-account.name: robot}}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: robot, namespace: shop}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
  subjects: [{kind: ServiceAccount, name: robot}]
- apiVersion: v1
  kind: Pod
  metadata: {name: alone, namespace: shop}
  spec: {nodeName: barn, serviceAccountName: robot, containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "9999"]}]}
- apiVersion: apps/v1
  kind: StatefulSet
  metadata: {name: db, namespace: shop}
  spec:
    selector: {matchLabels: {app: db}}
    template:
      metadata: {labels: {app: db}}
      spec:
        containers:
        - {name: c, image: "katena.local/busybox:1", command: [httpd, -f, -h, /data], volumeMounts: [{name: data, mountPath: /data}]}
        volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
- {apiVersion: v1, kind: Service, metadata: {name: db, namespace: shop}, spec: {clusterIP: None, selector: {app: db}, ports: [{port: 80}]}}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: {name: db, namespace: shop, annotations: {traefik.ingress.kubernetes.io/router.entrypoints: websecure}}
  spec: {defaultBackend: {service: {name: db, port: {number: 80}}}}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: nightly, namespace: shop}
  spec: {schedule: "0 0 29 2 *", jobTemplate: {spec: {template: *once}}}
- apiVersion: autoscaling/v2
  kind: HorizontalPodAutoscaler
  metadata: {name: web, namespace: shop}
  spec: {scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: web}, maxReplicas: 2}
- {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: web, namespace: shop}, spec: {minAvailable: 1, selector: {matchLabels: {app: a}}}}
