# As in k3s, a workload can name the RuntimeClass of a runtime that is installed on the host, without creating it.
#
# Tier: long
# Areas: pods
# Variants: agent
[ -n "${E2E_PRIVATE:-}" ] || skip "it installs runtimes, which needs mounts of its own"
deployment() {
    cat <<YAML
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: $1}
spec:
  selector: {matchLabels: {app: $1}}
  template:
    metadata: {labels: {app: $1}}
    spec:
      runtimeClassName: $1
      terminationGracePeriodSeconds: 0
      containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, 'echo running; exec sleep 1000']}]
YAML
}
# install_runtime BINARY COMMAND: it notes its calls.
install_runtime() {
    printf '#!/bin/sh\necho "$*" >>%s/%s.calls\nexec %s "$@"\n' "$TEST_DIR" "$1" "$2" >"/usr/local/sbin/$1"
    chmod +x "/usr/local/sbin/$1"
}

echo "a node without the runtime"
for class in nvidia nvidia-experimental wws; do deployment $class; done | k apply -f -
wait_contains 60 'this node has no container runtime for the RuntimeClass nvidia: install it and restart katena' k get events

echo "after its installation"
mount -t tmpfs none /usr/local/sbin
trap 'umount -l /usr/local/sbin' EXIT
install_runtime nvidia-container-runtime runc
install_runtime nvidia-container-runtime-experimental runc
install_runtime containerd-shim-wws-v1 containerd-shim-runc-v2
node_configure
for class in nvidia nvidia-experimental wws; do wait_equal 120 running k logs deployment/$class; done
grep -q ' create ' nvidia-container-runtime.calls
grep -q ' create ' nvidia-container-runtime-experimental.calls
grep -q ' start' containerd-shim-wws-v1.calls
k delete deployments --all --cascade=foreground --timeout 120s

[ "$E2E_ROLE" = server ] || exit 0
echo "a start keeps the user's class, and creates missing ones unless that is disabled"
k delete runtimeclass crun spin
k create -f - <<<'{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: crun}, handler: mine}'
handlers() { k get runtimeclass crun spin --ignore-not-found -o 'jsonpath={..handler}'; }
node_configure 'disable: runtimes'
check_equal "$(handlers)" mine
node_configure
check_equal "$(handlers)" "mine spin"
