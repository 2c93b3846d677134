# What the tests of the portable archive in virtual machines share. Sourced, not run, after hack/lib/tool has made the roots.
# shellcheck disable=SC2016 # commands of the machine's shell
. "$ROOT/e2e/lib/portable.sh"
. "$ROOT/e2e/lib/vm.sh"

# portable_root SUITE-KIND: ./root, with the unpacked archive in /root/archive.
portable_root() {
    cp -a "$DEBIAN_CACHE/$1" root
    mkdir root/root/archive root/notes
    tar -C root/root/archive --strip-components=1 -xf "$(portable_for_tests portable)"
    portable_workload >root/workload.yaml
    cp "$ROOT/e2e/data/box.yaml" root/
}

portable_fetch_page() {
    vm_wait "timeout 30 $* | grep 'Hello from a pod'"
}

portable_pods() {
    vm 'katena check >/run/check || { cat /run/check; false; }; katena kubectl apply -f /workload.yaml'
    portable_fetch_page /opt/katena/libexec/busybox wget -qO- 127.0.0.1:8080
    portable_fetch_page /opt/katena/libexec/busybox wget -qO- 127.0.0.1
    portable_fetch_page katena kubectl exec web -- wget -qO- web.default.svc.cluster.local
}

portable_node_pid() {
    vm 'grep -las "^/opt/[k]atena/bin/katena.server" /proc/[0-9]*/cmdline | sed s/cmdline/comm/ | xargs -r grep -lx katena | cut -d/ -f3 | grep .'
}

# portable_upgrade LOG-COMMAND...: a new archive is reloaded, new arguments restart the service, and neither touches the pod.
portable_upgrade() {
    local pod node starts
    pod=$(vm pidof nginx)
    node=$(portable_node_pid)
    starts=$(vm "$* | grep -c 'server: ready'")
    check_contains "$(vm 'echo next-1 >/root/archive/release; /root/archive/install.sh')" "reloading the service"
    vm_wait "[ \$($* | grep -c 'server: ready') = $((starts + 1)) ]"
    check_equal "$(portable_node_pid)" "$node"
    check_contains "$(vm 'NO_PROXY="a \"b\" \$c %d \\" /root/archive/install.sh --write-kubeconfig "/run/a '\''b'\'' \"c\" \$d %e"')" "restarting the service"
    node=$(portable_node_pid)
    check_equal "$(vm "grep -zE '^(NO_PROXY|K3S_NODE_NAME)=' /proc/$node/environ | sort -z | tr '\0' '|'")" 'K3S_NODE_NAME=edge|NO_PROXY=a "b" $c %d \|'
    vm_wait 'ls /run/a*e'
    check_equal "$(vm 'ls --literal /run/a*e; rm /run/a*e')" "/run/a 'b' \"c\" \$d %e"
    check_equal "$(vm pidof nginx)" "$pod"
    portable_fetch_page katena kubectl exec web -- wget -qO- web.default.svc.cluster.local
}

portable_uninstall() {
    vm katena-uninstall.sh
    check_no_output vm '
        find / /sys/fs/cgroup -xdev -path /root -prune -o -name "*[k]atena*" -prune -print
        find /usr/local/bin -mindepth 1
        grep -sl "[k]atena" /proc/[0-9]*/cmdline /proc/1/mounts || true
        pidof nginx haproxy || true
        ls /sys/class/net | grep -vx "lo\|docker0" || true'
}

# portable_life PHASE...
portable_life() {
    local phase
    trap vm_finish EXIT
    for phase; do
        echo "$phase, after $SECONDS s"
        $phase
    done
}
