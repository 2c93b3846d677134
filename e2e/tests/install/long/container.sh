# The container image, run by containerd: a node with pods inside a container, which keeps its cluster when it is restarted.
#
# Tier: long
# Areas: install
# Tools: container-image
# shellcheck disable=SC2016 # commands of the container's shell
. "$ROOT/e2e/lib/portable.sh"
archive=$(portable_for_tests image)
image=$(tar -xOf "$archive" manifest.json | jq -r '.[0].RepoTags[0]')
ctr() { KATENA_DATA_DIR=$DATA_DIR "$KATENA" ctr "$@"; }
ctr images import "$archive"
mkdir notes
k create -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: host}
spec:
  automountServiceAccountToken: false
  containers:
  - name: c
    image: $image
    imagePullPolicy: Never
    securityContext: {privileged: true}
    volumeMounts: [{name: notes, mountPath: /notes}, {name: data, mountPath: /var/lib/katena}]
  volumes: [{name: notes, hostPath: {path: $TEST_DIR/notes}}, {name: data, emptyDir: {}}]
---
apiVersion: v1
kind: Pod
metadata: {name: unprivileged}
spec:
  restartPolicy: Never
  containers: [{name: c, image: "$image", imagePullPolicy: Never}]
YAML
finish() {
    [ $? = 0 ] || k logs host --tail=20
    k delete pod host unprivileged --ignore-not-found
    ctr images remove "$image"
}
trap finish EXIT
wait_contains 120 "requires a privileged container" k logs unprivileged
wait_contains 120 "server: ready" k logs host
address=$(k get pod host -o 'jsonpath={.status.podIP}')

echo "pods inside, with a Service, a host port and an Ingress"
portable_workload >notes/workload.yaml
on_host 'katena check; kubectl create -f /notes/workload.yaml'
portable_serves "$address"
check_contains "$(on_host katena demo)" "Hello from a pod"

echo "their cgroups are below that of the container"
outer=$(k get pod host -o 'jsonpath={.status.containerStatuses[0].containerID}')
check_equal "$(for pid in $(pgrep --full '^nginx: master'); do grep -l "${outer#*//}/katena/" "/proc/$pid/cgroup"; done | wc -l)" 3

echo "the stop signal ends the pods gracefully, and the next container continues the cluster"
on_host kubectl patch pod web --type=merge -p "'{\"metadata\": {\"labels\": {\"from\": \"before\"}}}'"
ctr tasks kill --signal "$(ctr content get "$(tar -xOf "$archive" manifest.json | jq -r '.[0].Config | "sha256:" + .[-64:]')" |
    jq -r .config.StopSignal)" "${outer#*//}"
wait_equal 180 "1 0" k get pod host -o 'jsonpath={.status.containerStatuses[0].restartCount} {.status.containerStatuses[0].lastState.terminated.exitCode}'
check_contains "$(k logs host --previous)" "terminating its pods"
wait_contains 120 "server: ready" k logs host
portable_serves "$address"
check_equal "$(on_host kubectl get pods -l from=before -o name)" pod/web
