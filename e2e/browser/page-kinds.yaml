# What page_manage.py pastes into the dashboard. The namespace and the definition come last on purpose.
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: depot}
spec:
  replicas: 2
  selector:
    matchLabels: &labels {app: web}
  template:
    metadata:
      labels: *labels
    spec:
      containers:
      - name: web
        image: katena.local/busybox:1
        command: [sh, -c, 'printf "\033[1;31malarm\033[0m\033[K is over\n"; trap exit TERM; httpd -f -p 8080 & wait']
        ports: [{name: http, containerPort: 8080}]
        env: [{name: MODE, value: quick}, {name: PIN, valueFrom: {secretKeyRef: {name: till, key: pin}}}]
        resources: {requests: {cpu: 50m, memory: 16Mi}}
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 2}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: depot}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      initContainers: [{name: prepare, image: "katena.local/busybox:1", command: ["true"]}]
      containers:
      - {name: db, image: "katena.local/busybox:1", command: [sleep, "3600"], volumeMounts: [{name: data, mountPath: /data}]}
  volumeClaimTemplates:
  - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Mi}}}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: depot}
spec:
  selector: {matchLabels: {app: agent}}
  template:
    metadata: {labels: {app: agent}}
    spec: {nodeSelector: {disk: none}, containers: [{name: agent, image: "katena.local/busybox:1"}]}
---
---
apiVersion: v1
kind: List
items:
- apiVersion: v1
  kind: ConfigMap
  metadata: {name: notes, namespace: depot}
  binaryData: {logo.bin: //4=}
  data:
    text: |
      <img src=x onerror=alert(1)>
      ---
      end
- apiVersion: v1
  kind: Secret
  metadata:
    name: till
    namespace: depot
    annotations: {kubectl.kubernetes.io/last-applied-configuration: '{"stringData": {"pin": "praliné"}}'}
  stringData: {pin: praliné}
- apiVersion: batch/v1
  kind: Job
  metadata: {name: once, namespace: depot}
  spec:
    template: {spec: {restartPolicy: Never, containers: [{name: once, image: "katena.local/busybox:1", command: ["true"]}]}}
- apiVersion: batch/v1
  kind: CronJob
  metadata: {name: report, namespace: depot}
  spec:
    schedule: 0 3 29 2 *
    jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: report, image: "katena.local/busybox:1"}]}}}}
- apiVersion: autoscaling/v1
  kind: HorizontalPodAutoscaler
  metadata: {name: web, namespace: depot}
  spec:
    scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: other}
    minReplicas: 2
    maxReplicas: 5
    targetCPUUtilizationPercentage: 75
- apiVersion: policy/v1
  kind: PodDisruptionBudget
  metadata: {name: web, namespace: depot}
  spec: {minAvailable: 1, selector: {matchLabels: {app: web}}}
- apiVersion: v1
  kind: Service
  metadata: {name: web, namespace: depot}
  spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata: {name: web, namespace: depot}
  spec:
    rules:
    - host: depot.example
      http: {paths: [{path: /shop, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}
- apiVersion: networking.k8s.io/v1
  kind: NetworkPolicy
  metadata: {name: db, namespace: depot}
  spec:
    podSelector: {matchLabels: {app: db}}
    policyTypes: [Ingress, Egress]
    ingress: [{from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: 5432}]}]
- {apiVersion: v1, kind: ServiceAccount, metadata: {name: clerk, namespace: depot}}
- apiVersion: rbac.authorization.k8s.io/v1
  kind: Role
  metadata: {name: clerk, namespace: depot}
  rules: [{apiGroups: [""], resources: [configmaps], verbs: [create, delete]}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: clerk, namespace: depot}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: clerk}
  subjects: [{kind: ServiceAccount, name: clerk, namespace: depot}]
- apiVersion: rbac.authorization.k8s.io/v1
  kind: RoleBinding
  metadata: {name: viewer, namespace: depot}
  roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: view}
  subjects: [{kind: ServiceAccount, name: clerk, namespace: depot}]
- apiVersion: v1
  kind: ResourceQuota
  metadata: {name: small, namespace: depot}
  spec: {hard: {requests.storage: 1Gi, pods: "10"}}
- apiVersion: v1
  kind: LimitRange
  metadata: {name: small, namespace: depot}
  spec: {limits: [{type: PersistentVolumeClaim, max: {storage: 500Mi}}]}
---
# JavaScript would round the serial, and YAML 1.2 reads the last two differently.
apiVersion: page.example/v1
kind: Pallet
metadata: {name: first, namespace: depot}
spec: {fruit: pears, serial: 9007199254740993, mode: 0644, ripe: yes}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: pallets.page.example}
spec:
  group: page.example
  scope: Namespaced
  names: {kind: Pallet, plural: pallets}
  versions:
  - name: v1
    served: true
    storage: true
    schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}
    additionalPrinterColumns: [{name: Fruit, type: string, jsonPath: .spec.fruit}]
---
apiVersion: v1
kind: Namespace
metadata: {name: depot}
