# What the tests of the portable archive and of the container image share. Sourced, not run.
ARCH=$(dpkg --print-architecture)
. "$ROOT/hack/lib/criu.sh"
. "$ROOT/hack/lib/debian.sh"
. "$ROOT/hack/lib/portable.sh"

# on_host COMMAND: runs a command of sh in the pod `host`, in which the node under test runs.
on_host() {
    k exec host -- sh -ec "$*"
}

# portable_workload: manifests that need the CNI plugins, iptables, nftables, DNS, haproxy and the time zones.
portable_workload() {
    cat <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: katena.local/nginx:1
    ports: [{containerPort: 80, hostPort: 8080}]
    resources: {limits: {memory: 64Mi}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web}
spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly}
spec:
  schedule: 0 3 * * *
  timeZone: Europe/Berlin
  suspend: true
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: katena.local/nginx:1}]}}}}
YAML
}

# portable_serves ADDRESS: that workload answers at its host port, its Ingress and its Service.
portable_serves() {
    wait_contains 120 "Hello from a pod" curl -sm 2 "http://$1:8080"
    wait_contains 60 "Hello from a pod" curl -sm 2 "http://$1"
    wait_contains 60 "Hello from a pod" on_host kubectl exec web -- wget -qO- web.default.svc.cluster.local
}
