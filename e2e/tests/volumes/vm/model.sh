# STEPS steps of volume_model.sh for each class that has replicas, on two agents with the real DRBD, the device mapper and the
# kernel's NFS client. A reboot is a power cut here. CLASSES chooses among them.
#
# Tier: release
# Areas: volumes, backup
# Tools: vm-storage
. "$ROOT/e2e/lib/volume_model.sh"
. "$ROOT/e2e/lib/drbd.sh"
MODEL_CLASSES=(kept-often kept-images mirrored) MODEL_PATIENCE=$PATIENCE HAS_NFS_CLIENT=yes
mode='' holder=''

kill_katena() { on "$holder" vm 'systemctl kill --kill-whom=main --signal=KILL katena; systemctl start katena'; }

reboot_node() {
    local before
    before=$(db_container 1)
    power_cut "$holder"
    power_on "$holder"
    wait_for "$PATIENCE" has_other_container "$before"
}

backups_configure
drbd_begin "$ROOT/build/images/busybox.tar"
model_classes
for class in ${CLASSES:-${MODEL_CLASSES[*]}}; do
    draw mode ReadWriteOnce ReadWriteOncePod ReadWriteMany
    model_run "$class" "$mode" "${STEPS:-5}"
done
