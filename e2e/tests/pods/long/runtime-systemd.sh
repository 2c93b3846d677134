# An external containerd with the systemd cgroup driver, under a real systemd: Debian's, and that of the portable archive.
#
# Tier: long
# Areas: pods
# Tools: runtime, systemd
# Variants: agent
. "$ROOT/e2e/lib/runtime.sh"
. "$ROOT/e2e/lib/systemd.sh"
finish() {
    systemd_finish
    : >"$E2E_DIR/config.yaml"
    node_end KILL
    KATENA=$katena node_start
}
inside() { systemd_run host "$@"; }
# limit CGROUP CONTROLLER FILE-OF-V1 FILE-OF-V2
limit() { inside sh -c "cat /sys/fs/cgroup$1/$4 2>/dev/null || cat /sys/fs/cgroup/$2$1/$3" | cut -d' ' -f1; }

wait_for 60 node_started
k create secret generic word --from-literal word=secret
node_end TERM
sed -e 's/SystemdCgroup = false/SystemdCgroup = true/; /BinaryName/d' -e "s,$DATA_DIR/containerd,$TEST_DIR/external,g" \
    "$DATA_DIR/containerd/config.toml" >config.toml
socket=$TEST_DIR/external/containerd.sock
ctr -a "$DATA_DIR/containerd/containerd.sock" -n k8s.io images export pause.tar katena.local/pause:1
printf '%s\n' "container-runtime-endpoint: $socket" "kubelet-arg: [pod-max-pids=77]" >"$E2E_DIR/config.yaml"

katena=$KATENA
trap finish EXIT
systemd_start host
printf '#!/bin/sh\nexec nsenter -t %s --mount --pid --cgroup %q "$@"\n' "${SYSTEMD_PIDS[host]}" "$katena" >katena
chmod +x katena

for path in "$PATH" "$(runtime_path):$PATH"; do
    PATH=$path containerd --version
    inside systemd-run --unit containerd -p DefaultDependencies=no -p Delegate=yes -p "StandardOutput=append:$TEST_DIR/containerd.log" \
        -E "PATH=$path" env containerd --config "$TEST_DIR/config.toml"
    for image in pause.tar "$ROOT/build/images/busybox.tar"; do wait_for 60 ctr -a "$socket" -n k8s.io images import "$image"; done
    KATENA=$TEST_DIR/katena node_start
    runtime_pod limited 'resources: {limits: {memory: 64Mi, cpu: 255m}}' | k create -f -
    runtime_await_pods
    slice=/katena.slice/katena-pod$(k get pod limited -o 'jsonpath={.metadata.uid}' | tr - _).slice
    check_contains "$(<"/proc/$(runtime_process limited)/cgroup")" "$slice/cri-containerd-"

    echo "the pod's limits survive a reload of systemd"
    inside systemctl daemon-reload
    check_equal "$(limit "$slice" memory memory.limit_in_bytes memory.max)" $((64 << 20))
    check_equal "$(limit "$slice" cpu cpu.cfs_quota_us cpu.max)" 26000
    check_equal "$(limit "$slice" pids pids.max pids.max)" 77
    runtime_check_shim_death limited

    echo "its slice is removed with it"
    k delete pod limited --timeout 120s
    wait_equal 30 "" inside find /sys/fs/cgroup /run/systemd -name 'katena-pod*'

    echo "a pod without limits is in katena.slice"
    end_processes TERM "$(pgrep -P "$(node_pid)")"
    sed -i s/=77/=-1/ "$E2E_DIR/config.yaml"
    KATENA=$TEST_DIR/katena node_start
    runtime_pod plain | sed '/resources:/d' | k create -f -
    runtime_await_pods
    check_contains "$(<"/proc/$(runtime_process plain)/cgroup")" /katena.slice/cri-containerd-
    runtime_check_pod plain
    k delete pod plain --timeout 120s
    end_processes TERM "$(pgrep -P "$(node_pid)")"
    sed -i s/=-1/=77/ "$E2E_DIR/config.yaml"
    inside systemctl stop containerd
done
trap - EXIT
finish
