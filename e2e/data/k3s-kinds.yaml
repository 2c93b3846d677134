# The kinds that k3s and its Traefik add to Kubernetes, without their schemas.
apiVersion: v1
kind: List
items:
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: addons.k3s.cattle.io}
  spec:
    group: k3s.cattle.io
    names: {plural: addons, kind: Addon}
    scope: Namespaced
    versions: &versions
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: helmcharts.helm.cattle.io}
  spec: {group: helm.cattle.io, names: {plural: helmcharts, kind: HelmChart}, scope: Namespaced, versions: *versions}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata: {name: helmchartconfigs.helm.cattle.io}
  spec: {group: helm.cattle.io, names: {plural: helmchartconfigs, kind: HelmChartConfig}, scope: Namespaced, versions: *versions}
- apiVersion: apiextensions.k8s.io/v1
  kind: CustomResourceDefinition
  metadata:
    name: middlewares.traefik.io
    annotations: {meta.helm.sh/release-name: traefik-crd, meta.helm.sh/release-namespace: kube-system}
  spec:
    group: traefik.io
    names: {plural: middlewares, kind: Middleware}
    scope: Namespaced
    versions: [{name: v1alpha1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
- apiVersion: storage.k8s.io/v1
  kind: StorageClass
  metadata:
    name: local-path
    annotations:
      objectset.rio.cattle.io/owner-gvk: k3s.cattle.io/v1, Kind=Addon
      objectset.rio.cattle.io/owner-name: local-storage
      storageclass.kubernetes.io/is-default-class: "true"
  provisioner: rancher.io/local-path
  volumeBindingMode: WaitForFirstConsumer
- apiVersion: networking.k8s.io/v1
  kind: IngressClass
  metadata:
    name: traefik
    annotations:
      meta.helm.sh/release-name: traefik
      meta.helm.sh/release-namespace: kube-system
      ingressclass.kubernetes.io/is-default-class: "true"
  spec: {controller: traefik.io/ingress-controller}
