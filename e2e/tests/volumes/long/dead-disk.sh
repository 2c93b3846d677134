# A node boots without its storage disk. Its replicated volume fails over, and the pod follows. What only the disk has is retained when
# that is back. The same holds for a disk that fails while it is mounted.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
storage=$(net_dir 1)/storage
trap 'net_finish; umount -l "$storage"' EXIT
mkdir -p "$storage"
truncate -s 300M disk
mkfs.ext4 -q disk
mount -o loop disk "$storage"
kept_begin 2 "$ROOT/build/images/busybox.tar"
nk 1 cordon node2
kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 in_db 1 "echo orders >/data/rows"
nk 1 uncordon node2
wait_for 60 copied 1 1 0
before=$(newest_copy 1)
in_db 1 "touch /data/marker"
wait_for 60 copied 1 1 "$before"

nk 1 patch node node2 -p '{"spec": {"taints": [{"key": "later", "effect": "NoSchedule"}]}}'
net_end 1 TERM
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
echo uncopied >"$(echo "$storage"/pvc-*/)late"
umount "$storage"
net_node_start 1
wait_for 120 told 1 "the disk for volumes is not mounted"
nk 1 taint node node2 later-
wait_equal 120 2 runs_on 1
check_equal "$(in_db 1 "cat /data/rows")" orders
check_no_output ls -A "$storage"

mount -o loop disk "$storage"
wait_equal 120 uncopied left_file 1 1 late
check_equal "$(runs_on 1)" 2

journal_aborts() { mount -o remount,abort "$storage" || true; }
# EXT4_IOC_SHUTDOWN, which the kernel does itself when a device is unplugged.
disk_is_unplugged() { python3 -c 'import fcntl, os, sys; fcntl.ioctl(os.open(sys.argv[1], 0), 0x8004587D, b"\1\0\0\0")' "$storage"; }
for fault in journal_aborts disk_is_unplugged; do
    echo $fault
    in_db 1 "echo $fault >/data/rows"
    nk 1 drain node2 --ignore-daemonsets
    wait_equal 120 1 runs_on 1
    nk 1 uncordon node2
    $fault
    wait_equal 120 2 runs_on 1
    check_equal "$(in_db 1 "cat /data/rows")" $fault
    wait_for 60 umount "$storage"
    e2fsck -p disk || (($? == 1))
    mount -o loop disk "$storage"
done
