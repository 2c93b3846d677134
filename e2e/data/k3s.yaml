# A shop, and a part of what k3s has beside it, marked as k3s marks it. STORAGE stands for its folder of volumes.
apiVersion: v1
kind: List
items:
- apiVersion: apps/v1
  kind: Deployment
  metadata:
    name: coredns
    namespace: kube-system
    annotations: {objectset.rio.cattle.io/owner-gvk: "k3s.cattle.io/v1, Kind=Addon", objectset.rio.cattle.io/owner-name: coredns}
  spec: &workload
    selector: {matchLabels: {app: a}}
    template: {metadata: {labels: {app: a}}, spec: {containers: &containers [{name: c, image: "katena.local/busybox:1"}]}}
- apiVersion: apps/v1
  kind: Deployment
  metadata:
    name: traefik
    namespace: kube-system
    annotations: {meta.helm.sh/release-name: traefik, meta.helm.sh/release-namespace: kube-system}
  spec: *workload
- apiVersion: apps/v1
  kind: DaemonSet
  metadata: {name: svclb-web-1a2b3c4d, namespace: kube-system, annotations: {objectset.rio.cattle.io/owner-gvk: "/v1, Kind=Service"}}
  spec: *workload
- {apiVersion: v1, kind: Secret, metadata: {name: barn.node-password.k3s, namespace: kube-system}, stringData: {hash: x}}
- {apiVersion: v1, kind: Namespace, metadata: {name: shop}}
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: default, namespace: default}, imagePullSecrets: [{name: login}]}
- {apiVersion: v1, kind: Secret, metadata: {name: till, namespace: shop}, stringData: {pin: "4711"}}
- apiVersion: apps/v1
  kind: Deployment
  metadata:
    name: web
    namespace: shop
    annotations: {objectset.rio.cattle.io/owner-gvk: "k3s.cattle.io/v1, Kind=Addon", objectset.rio.cattle.io/owner-name: shop}
  spec: *workload
- apiVersion: batch/v1
  kind: Job
  metadata: {name: running, namespace: shop}
  spec: {template: &once {spec: {restartPolicy: Never, containers: *containers}}}
- {apiVersion: batch/v1, kind: Job, metadata: {name: done, namespace: shop}, spec: {completions: 0, template: *once}}
- apiVersion: v1
  kind: Service
  metadata: {name: web, namespace: shop, finalizers: [service.kubernetes.io/load-balancer-cleanup]}
  spec: {type: LoadBalancer, clusterIP: 10.43.0.77, selector: {app: a}, ports: [{port: 80, nodePort: 30080}]}
- {apiVersion: v1, kind: Service, metadata: {name: far, namespace: shop}, spec: {clusterIP: 10.43.200.1, ports: [{port: 80}]}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: pvc-0c1d, annotations: {pv.kubernetes.io/provisioned-by: rancher.io/local-path}}
  spec:
    accessModes: [ReadWriteOnce]
    capacity: {storage: 1Gi}
    storageClassName: local-path
    persistentVolumeReclaimPolicy: Delete
    local: {path: STORAGE/pvc-0c1d_shop_data}
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [barn]}]}]}}
- apiVersion: v1
  kind: PersistentVolumeClaim
  metadata: {name: data, namespace: shop, annotations: {volume.kubernetes.io/selected-node: barn}}
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, volumeName: pvc-0c1d}
- apiVersion: storage.k8s.io/v1
  kind: StorageClass
  metadata: {name: readable}
  provisioner: rancher.io/local-path
  volumeBindingMode: WaitForFirstConsumer
  parameters: {pathPattern: "{{ .PVC.Namespace }}/{{ .PVC.Name }}/"}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: pvc-0e2f, annotations: {pv.kubernetes.io/provisioned-by: rancher.io/local-path}}
  spec:
    accessModes: [ReadWriteOnce]
    capacity: {storage: 1Gi}
    storageClassName: readable
    claimRef: {namespace: shop, name: photos}
    local: {path: STORAGE/shop/photos}
    nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [barn]}]}]}}
- apiVersion: v1
  kind: ConfigMap
  metadata:
    name: local-path-config
    namespace: kube-system
    annotations: {objectset.rio.cattle.io/owner-gvk: "k3s.cattle.io/v1, Kind=Addon", objectset.rio.cattle.io/owner-name: local-storage}
  data: {config.json: '{"nodePathMap": [{"node": "barn", "paths": ["/mnt/disk"]}]}'}
- {apiVersion: helm.cattle.io/v1, kind: HelmChartConfig, metadata: {name: traefik, namespace: kube-system}, spec: {valuesContent: "logs: {}"}}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: tills.shop.example}
  spec:
    group: shop.example
    scope: Namespaced
    names: {plural: tills, kind: Till}
    versions:
    - {name: v1, served: true, storage: true, subresources: {status: {}}, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
