# The node recovers from damage to its container runtime.
#
# Tier: long
# Areas: pods
# Tools: runtime
. "$ROOT/e2e/lib/runtime.sh"
runtime_lay_out "$TEST_DIR/bundled" "$KATENA"
KATENA=$TEST_DIR/bundled/bin/katena
runtime_restart_node
k create secret generic word --from-literal word=secret
start() {
    runtime_pod "$@" | k create -f -
    k wait --for condition=Ready "pod/$1" --timeout 90s
}
containerd_pid() { cat "$DATA_DIR/containerd/containerd.pid"; }
images() {
    "$(dirname "$(readlink "/proc/$(containerd_pid)/exe")")/ctr" --address "$DATA_DIR/containerd/containerd.sock" \
        --namespace k8s.io images "$@"
}

echo "the sandbox image is built again"
# shellcheck disable=SC2046 # its name and its ID
images rm --sync $(images ls | awk -v digest="$(images ls | awk '/pause:1/ { print $3 }')" '$3 == digest { print $1 }')
check_output_lacks pause images ls
start first

echo "a new pod does not wait for a shim that hangs"
shim=$(runtime_shim first)
kill -STOP "$shim"
start second
kill -CONT "$shim"
start third
check_equal "$(runtime_shim third)" "$(runtime_shim second)"
check_output_lacks FailedCreatePodSandBox k get events
