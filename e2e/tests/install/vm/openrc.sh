# The portable archive under OpenRC, which busybox' init runs as on Alpine. The machine has no iptables, nftables or containerd.
#
# Tier: release
# Areas: install
# Tools: vm-debian12
# shellcheck disable=SC2016 # commands of the machine's shell
. "$ROOT/e2e/lib/box_portable.sh"
VM_STARTED=true # its shell comes after the runlevel
VM_LOG='tail -n 25 /var/log/katena.log'

# The service is installed as into an image of a host, so the boot starts it.
make_root() {
    portable_root bookworm-bare
    tar -C "$TOOLS/openrc" -c . | tar -C root --keep-directory-symlink -x
    mkdir -p root/etc/runlevels/{sysinit,boot,default,shutdown}
    echo 'rc_cgroup_mode="unified"' >>root/etc/rc.conf
    cp root/root/archive/libexec/busybox root/usr/bin/
    ln -sf ../bin/busybox root/usr/sbin/init
    printf '::sysinit:%s\n' "/bin/mount -t "{"devtmpfs dev /dev","proc proc /proc","sysfs sys /sys"} \
        "/bin/busybox "{"ip link set lo up","hostname box"} "/sbin/openrc "{sysinit,boot} >root/etc/inittab
    printf '%s\n' "::wait:/sbin/openrc default" "ttyS1::respawn:-/bin/bash" "::shutdown:/sbin/openrc shutdown" >>root/etc/inittab
    debian_enter root root/root /root K3S_NODE_NAME=edge INSTALL_K3S_SKIP_START=true archive/install.sh
}

make_disk() {
    vm_begin root
    rm -rf --one-file-system root
}

started_by_boot() {
    vm_wait 'grep "server: ready" /var/log/katena.log'
    vm 'katena support-bundle -o /tmp/bundle.tar.gz && tar xzOf /tmp/bundle.tar.gz | grep -a "server: ready"'
}

restarted_after_crash() {
    local starts
    starts=$(vm 'grep -c "server: ready" /var/log/katena.log')
    vm kill -KILL "$(portable_node_pid)"
    vm_wait "[ \$(grep -c 'server: ready' /var/log/katena.log) = $((starts + 1)) ]"
}

# With a volume of a fixed size, which takes mkfs.ext4 and mount.
graceful_shutdown() {
    vm 'INSTALL_K3S_NAME=edge INSTALL_K3S_BIN_DIR=/opt/bin /root/archive/install.sh; /opt/bin/kubectl create -f /box.yaml'
    vm_wait '[ "$(wc -l </notes/starts)" = 2 ]'
    vm 'busybox poweroff -d 1 >/dev/null 2>&1 &'
    wait_for "$VM_PATIENCE" eval '! vm_running'
    e2fsck -p -E journal_only disk >/dev/null || true
    check_equal "$(debugfs -R 'cat /notes/ends' disk 2>/dev/null | xargs)" "hook shop"
}

portable_life make_root make_disk vm_boot started_by_boot portable_pods "portable_upgrade cat /var/log/katena.log" \
    restarted_after_crash portable_uninstall graceful_shutdown
