# Debian's crun runs the pods of its RuntimeClass, also under the containerd of the portable archive.
#
# Tier: release
# Areas: pods
# Tools: crun, runtime
. "$ROOT/e2e/lib/runtime.sh"
[ -n "${E2E_PRIVATE:-}" ] || skip "it changes the mounts of cgroups, which needs mounts of its own"
# crun refuses a hybrid hierarchy.
! mountpoint -q /sys/fs/cgroup/unified || umount /sys/fs/cgroup/unified
mkdir -p "$DATA_DIR/runtimes"
ln -s "$ROOT/build/tools/crun/usr/bin/crun" "$DATA_DIR/runtimes/"
# The wrapper of crun cannot be written at first, as on a full disk.
mkdir "$DATA_DIR/containerd/katena-crun.new"
runtime_restart_node
k create secret generic word --from-literal word=secret
start() {
    runtime_pod "$1" "runtimeClassName: crun" | k create -f -
    runtime_await_pods
}

start old
[ ! -e "$DATA_DIR/containerd/katena-crun" ] || fail "the wrapper was written"
rmdir "$DATA_DIR/containerd/katena-crun.new"
before=$(runtime_process old)
runtime_lay_out "$TEST_DIR/bundled" "$KATENA"
KATENA=$TEST_DIR/bundled/bin/katena runtime_restart_node
wait_contains 60 containerd://2. k get nodes -o 'jsonpath={..containerRuntimeVersion}'
start new
for name in old new; do
    runtime_check_pod $name
    # shellcheck disable=SC2016 # of the pod's shell
    descriptors=$(k exec $name -- sh -c 'ls -l /proc/$$/fd/; true')
    [[ $descriptors != *exec.lock* ]] || fail "a command has inherited the lock of the runtime's wrapper"
    id=$(k get pod $name -o 'jsonpath={..containerID}')
    check_equal "$("$DATA_DIR/runtimes/crun" --root /run/containerd/runc/k8s.io state "${id##*/}" | jq -r .status)" running
done
check_equal "$(runtime_process old)" "$before"
k delete pods --all --timeout 120s
