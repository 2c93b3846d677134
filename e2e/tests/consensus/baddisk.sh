# A disk that does not take what the state store writes, while the block log still can: the node says so, takes no more
# writes, and after a restart has all that it ever answered, though the kernel has forgotten what never got to the disk.
#
# Tier: full
# Areas: consensus
disk=$TEST_DIR/disk
mkdir -p "$disk" "$(member_dir 1)"
# Blocks that were never written need room below, which a file takes away.
mount -t tmpfs -o size=48m none "$disk"
truncate -s 300M "$disk/image"
mkfs.ext4 -q -O ^has_journal "$disk/image"
attach() { mount -o loop,errors=continue "$disk/image" "$(member_dir 1)"; }
trap 'members_finish; umount "$(member_dir 1)" "$disk"' EXIT
attach
member_start 1
head -c 150000 /dev/zero | tr '\0' x >filler
mk 1 create configmap before --from-file=filler
dd if=/dev/zero of="$disk/full" bs=64k 2>/dev/null || true

echo "the state grows where there is no room"
made=(before)
for i in 1 2 3 4 5 6; do
    ! mk 1 create configmap "late-$i" --from-file=filler --request-timeout 10s || made+=("late-$i")
done
wait_for 30 grep -q 'a write of the state store did not reach the disk' "$(member_log 1)"
check_fails "the disk is full or has failed" mk 1 create configmap refused --request-timeout 10s
mk 1 get configmaps "${made[@]}" >/dev/null

echo "another disk, and what the old one has"
member_end 1 KILL
rm "$disk/full"
umount "$(member_dir 1)"
attach
member_start 1
mk 1 get configmaps "${made[@]}" >/dev/null
mk 1 create configmap after
