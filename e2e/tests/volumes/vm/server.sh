# A server with Debian 12: disks by iSCSI and by their WWID, and SELinux. The machine is its own target (tgt). kubectl is
# costly there, so what pods say is read from their logs' files.
#
# Tier: release
# Areas: volumes, pods
# Tools: vm-debian12
# shellcheck disable=SC2016 # commands of the machine's shell
. "$ROOT/e2e/lib/box.sh"

VM_KERNEL_OPTIONS+=(security=selinux)
IQN=iqn.2026-01.test.katena
POLICY=/etc/selinux/default/policy

# Debian 12 has no policy for containers. The machine begins with what it has, and gets the tests' own later.
server_make() {
    box_root bookworm-server
    cp -r "$ROOT/e2e/data/server" root/
    echo "disable: [dns, ingress, loadbalancer, metrics]" >root/etc/katena/config.yaml
    printf 'defaults {\n find_multipaths yes\n}\n' >root/etc/multipath.conf
    install -D /dev/stdin root/etc/systemd/system/katena.service.d/nas.conf -m 644 <<<$'[Unit]\nAfter=tgt.service'
    mkdir -p root/nas/files root/var/lib/katena/images
    cp "$ROOT/build/images/nginx.tar" root/var/lib/katena/images/
    echo shared >root/nas/files/text
    mke2fs -q -t ext4 -d root/nas/files root/nas/shared 16M >/dev/null
    echo precious >root/nas/data
    truncate -s 16M root/nas/{blank,data,raw,alone}
    debian_enter root root/server /server sh -ec "cp -r $POLICY before; semodule -N -i containers.cil; mv $POLICY after
        mv before $POLICY; setfiles -F -e /proc -e /dev /etc/selinux/default/contexts/files/file_contexts /" >label.log 2>&1 ||
        fail "$(tail label.log)"
    rm -f root/.autorelabel
    vm_begin root
    rm -rf --one-file-system root
}

said() {
    vm_wait "grep -q ' end$' /var/lib/katena/pods-logs/default_$1_*/*/*.log" >&2
    vm "cut -d ' ' -f 4- /var/lib/katena/pods-logs/default_$1_*/*/*.log" | sed '/^end$/d' | xargs -d '\n'
}

# told POD TEXT: by an event.
told() {
    vm_wait "katena kubectl get events --field-selector involvedObject.name=$1 | grep '$2'"
}

sessions() {
    vm 'cd /sys/class/iscsi_session; for s in *; do echo $(cut -d - -f 1 $s/ifacename) $(cut -d : -f 2 $s/targetname); done' |
        sort | xargs -d '\n'
}

server_without_iscsi() {
    vm mv /usr/sbin/iscsiadm /server/
    vm_wait 'katena kubectl get serviceaccount default'
    vm katena kubectl create -f /server/first.yaml
    told reader "install the package open-iscsi"
    vm sh /server/target.sh
}

server_disks() {
    vm 'sed "s/WWID/$(basename /dev/disk/by-id/scsi-3* | cut -c 6-)/" /server/disks.yaml | katena kubectl create -f -'
    told writer "Multi-Attach error: the node other"
    vm katena kubectl taint node other node.kubernetes.io/out-of-service=off:NoExecute
    check_equal "$(said writer)" "ext4 77 raw: yes"
    check_equal "$(said twin)" "written raw: no"
    check_equal "$(said reader)" "shared /dev/dm-0 ro"
    check_equal "$(said fibre)" "ext2 rw"
    check_contains "$(vm katena kubectl get node box -o jsonpath='{.status.volumesInUse}')" "iscsi/127.0.0.1:3260:$IQN:secret:1"
    told careful "has no file system, and is not empty"
    told stranger "authorization failure"
    check_equal "$(sessions)" "default open katena open katena open katena secret"
    check_contains "$(vm cat /server/arguments)" --login
    check_output_lacks sesame vm 'cat /server/arguments; journalctl --unit=katena'
    check_no_output vm 'find /etc/iscsi -type f -perm /077 | xargs grep -l sesame || true'
}

# The sessions go with the last pod that has the target, and the host's own stays.
server_logout() {
    vm 'systemctl restart katena'
    vm_wait 'katena kubectl delete pod writer --ignore-not-found --timeout 10m'
    vm 'katena kubectl exec twin -- sh -c "echo on >>/v/text" && katena kubectl delete pod twin --timeout 10m'
    check_equal "$(vm 'debugfs -R "cat /text" /nas/blank 2>/dev/null; head -qn 1 /nas/raw /nas/data' | xargs)" "written on raw precious"
    check_output_lacks needs_recovery vm dumpe2fs -h /nas/blank
    check_contains "$(sessions)" "katena secret"
    vm katena kubectl delete pod --all --timeout 10m
    check_equal "$(sessions)" "default open"
    check_no_output vm 'find /etc/iscsi -name "katena-*"; grep -rl sesame /etc/iscsi || [ $? = 1 ]'
    check_no_output vm 'ls /var/lib/katena/csi; grep /devices/ /proc/1/mounts || [ $? = 1 ]'
    vm_wait '[ -z "$(katena kubectl get node box -o jsonpath={.status.volumesInUse[*]})" ]'
}

server_selinux() {
    vm katena kubectl create -f /server/labelled.yaml
    told labelled "support SELinux"
    vm 'echo "selinux: true" >>/etc/katena/config.yaml; systemctl restart katena'
    vm_wait 'journalctl --unit=katena | grep "SELinux policy lacks system_u:system_r:container_t"'
    vm "cp /server/after/* $POLICY/; load_policy; echo 1 >/sys/fs/selinux/enforce"
    local file=system_u:object_r:container_file_t
    check_equal "$(said labelled)" "system_u:system_r:other_container_t:s0:c1,c2 wrote: empty claim alone hosts read: secret image"
    check_equal "$(vm 'cd /var/lib/katena; stat -c %C pods/*/volumes/*empty-dir/empty storage/*/. /nas/files' | xargs)" \
        "$file:s0:c1,c2 $file:s0:c1,c2 system_u:object_r:default_t:s0"
    check_contains "$(vm grep /devices/alone /proc/1/mounts)" "context=\"$file:s0:c1,c2\""
    vm katena kubectl create -f /server/neighbour.yaml
    check_equal "$(said neighbour)" "container_t:s0:c3,c4 refused container_t:s0:c1,c2 read"
}

# The pod has its disk until it has ended, and gets it again when the target is back.
server_next_boot() {
    vm 'echo 0 >/sys/fs/selinux/enforce'
    vm_power_button
    debugfs -R 'dump /nas/alone alone' disk 2>/dev/null
    check_equal "$(debugfs -R 'cat /text' alone 2>/dev/null)" text
    check_output_lacks needs_recovery dumpe2fs -h alone
    vm_boot
    vm sh /server/target.sh
    vm_wait 'grep " alone$" /var/lib/katena/pods-logs/default_labelled_*/c/1.log'
}

trap vm_finish EXIT
for phase in server_make vm_boot server_without_iscsi server_disks server_logout server_selinux server_next_boot; do
    echo "$phase, after $SECONDS s"
    $phase
done
