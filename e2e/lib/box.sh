# The life of a box that has never seen a network, in a virtual machine: installed from the archive, reloaded, switched
# off by its button, switched on, purged. Sourced, not run: `box_life SUITE-KIND`, after hack/lib/tool has made
# that root and the archive.
# shellcheck disable=SC2016 # commands of the machine's shell
. "$ROOT/hack/lib/debian.sh"
. "$ROOT/e2e/lib/vm.sh"
. "$ROOT/e2e/lib/box_kernel.sh"

BOX_PHASES=(vm_boot box_install box_reload box_switch_off box_switch_on box_kernel box_host_settings
    box_scale_to_zero box_late_disk box_purge box_nothing_left)

# box_root SUITE-KIND [COMMAND]: ./root, with katena installed, after which the command has run there. Unpacking what katena
# depends on would take most of the time under emulation, so the archive does that before the boot.
box_root() {
    cp -a "$DEBIAN_CACHE/$1" root
    tar -C root/root -xf "${BOX_ARCHIVES:-$ROOT/build/vm/${1%-*}}"/katena_*.tar
    debian_enter root root/root /root unshare --net sh -ec "
        katena_*/install -y -q -o Dpkg::Options::=--force-unsafe-io
        ${2:-}" >install.log 2>&1 || fail "$(tail install.log)"
}

box_make() {
    box_root "$1" "dpkg --purge katena"
    check_output_lacks "katena:" sed -n '/^Removing katena/,$p' install.log
    check_output_lacks "until the next boot" cat install.log
    cp "$ROOT/e2e/data/box.yaml" root/
    cp "$ROOT/build/images/nginx.tar" root/image.tar
    mkdir root/notes
    kernel_prepare root
    vm_begin root
    rm -rf --one-file-system root
}

box_install() {
    check_no_output vm 'find /sys/class/net -type l -not -lname "*/virtual/*"; ip route show default'
    vm 'DEBIAN_FRONTEND=noninteractive /root/katena_*/install -y -q && rm -r /root/katena_*'
    check_equal "$(vm systemctl is-active katena)" active
    check_equal "$(vm systemctl show --value --property=WatchdogUSec katena)" 3min
    check_contains "$(vm katena demo)" "Hello from a pod"
    vm katena check
    vm katena kubectl create -f /box.yaml
    vm_wait '[ "$(wc -l </notes/starts)" = 2 ]'
}

# Each with its first process: a command that was run in one may still be ending.
box_containers() {
    vm 'for c in /sys/fs/cgroup/katena/*/; do echo "$c $(sort -n "$c/cgroup.procs" | head -1)"; done'
}

box_reload() {
    local before action starts=1
    before=$(box_containers)
    for action in reload restart; do
        vm systemctl $action katena
        vm_wait "[ \$(journalctl --unit=katena | grep -c 'server: ready') = $((++starts)) ]"
    done
    check_equal "$(vm katena kubectl exec shop -- ls /notes)" starts
    check_equal "$(box_containers)" "$before"
}

box_switch_off() {
    vm_power_button
    check_output_lacks needs_recovery dumpe2fs -h disk
    check_equal "$(debugfs -R 'cat /notes/ends' disk 2>/dev/null | xargs)" "hook shop"
}

box_switch_on() {
    local journal trouble
    vm_boot
    journal=$(vm journalctl --boot=-1 --output=cat _PID=1 + _SYSTEMD_UNIT=katena.service)
    check_contains "$journal" "the host is shutting down"
    for trouble in "timed out" "did not terminate in time" "Failed unmounting" "Failed with result"; do
        check_lacks "$journal" "$trouble"
    done
    vm_wait '[ "$(wc -l </notes/starts)" = 4 ]'
    check_equal "$(vm sort /notes/starts | xargs -d '\n')" "deaf deaf shop shop closed"
    check_contains "$(vm katena demo)" "Hello from a pod"
}

# The way to its data comes after more attempts than systemd makes by itself.
box_late_disk() {
    vm 'ln -s /late /disk; echo "data-dir: /disk/katena" >/etc/katena/config.yaml; systemctl restart katena'
    vm_wait '[ "$(systemctl show --value --property=NRestarts katena)" -gt 5 ] || systemctl is-failed katena'
    check_output_lacks failed vm systemctl show --property=ActiveState katena
    vm ln -s /var/lib /late
    vm_wait 'ss -Hltn sport 6443 | grep .'
}

box_purge() {
    vm 'DEBIAN_FRONTEND=noninteractive apt-get purge -y -q katena'
}

# kubectl's cache is its user's, and udev cleans its own directories up later. The brackets keep this very command from being found.
box_nothing_left() {
    check_equal "$(vm '
        find / /run /sys/fs/cgroup -xdev -path /root/.kube -prune -o -path /run/udev/links -prune -o -name "*[k]atena*" -prune -print
        grep -sl "[k]atena" /sys/block/*/dm/name /proc/[0-9]*/cgroup /proc/[0-9]*/cmdline /proc/1/mounts || true
        grep -E "kubelet|netns/|loop" /proc/1/mounts || true
        find /var/lib/cni -type f
        nft list tables
        losetup --all
        ip route show table all proto 107
        ls /sys/class/net')" lo
}

box_life() {
    local phase
    trap vm_finish EXIT
    box_make "$1"
    for phase in "${BOX_PHASES[@]}"; do
        echo "$phase, after $SECONDS s"
        $phase
    done
}
