# What the tests of the portable archive and of the container image share. Sourced, not run.
ARCH=$(dpkg --print-architecture)
. "$ROOT/hack/lib/criu.sh"
. "$ROOT/hack/lib/debian.sh"
. "$ROOT/hack/lib/portable.sh"
. "$ROOT/hack/lib/runtime.sh"

# on_host COMMAND: runs a command of sh in the pod `host`, in which the node under test runs.
on_host() {
    k exec host -- sh -ec "$*"
}

# portable_host_start: that pod, with nothing but busybox, and ./given as /given. It is deleted when the test ends.
portable_host_start() {
    k create -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: host}
spec:
  automountServiceAccountToken: false
  shareProcessNamespace: true # so that orphans are reaped
  terminationGracePeriodSeconds: 1
  volumes:
  - {name: given, hostPath: {path: $TEST_DIR/given}}
  - {name: lib, emptyDir: {}}
  - {name: opt, emptyDir: {medium: Memory}}
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sleep, "86400"]
    env: [{name: KATENA_PROTECT_KERNEL_DEFAULTS, value: "true"}, {name: INSTALL_K3S_SKIP_ENABLE, value: "true"}]
    securityContext: {privileged: true}
    volumeMounts: [{name: given, mountPath: /given}, {name: lib, mountPath: /var/lib}, {name: opt, mountPath: /opt}]
YAML
    trap portable_host_finish EXIT
    wait_for 120 on_host 'test ! -e /lib -a ! -e /usr'
    on_host 'umount /etc/hosts; rm /etc/hosts /etc/passwd /etc/group; mkdir -p /run; mount --make-rshared /'
}

portable_host_finish() {
    # shellcheck disable=SC2181 # the status of the test
    [ $? = 0 ] || on_host 'tail -n 20 /log /var/lib/katena/containerd/*.log'
    k delete pod host --wait=false --ignore-not-found # after a success, its namespace is already being deleted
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
