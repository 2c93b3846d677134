# The volume trash gives way before a pod is evicted, and on a disk that the kubelet does not watch. It stays out of backups, and
# outlasts a cleanup, which also unmounts images outside the data directory.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/trash.sh"
data=$(net_dir 1)
trap 'net_finish; umount -l "$data" other' EXIT
mkdir -p "$data" other backup
truncate -s 1G disk
mkfs.ext4 -q -m0 disk
mount -o loop disk "$data"
mount -t tmpfs -o size=100m other other
export KATENA_CONFIG=$TEST_DIR/config.yaml
echo 'eviction-hard: [nodefs.available<300Mi]' >"$KATENA_CONFIG"
kept_begin 1 "$ROOT/build/images/busybox.tar"
trash_class other "nodePath: $TEST_DIR/other"
trash_class sized "nodePath: $TEST_DIR/other, sizeLimit: Always"
trash_claim default app sized 1
trash_app default app

written() { # CLAIM CLASS BYTES
    trash_claim default "$1" "$2" 1
    head -c "$3" /dev/urandom >"$(find "$data" other -maxdepth 2 -name "*_default_$1")/file"
}
deleted() {
    nk 1 delete pvc "$1"
    wait_equal 60 "" find "$data" other -maxdepth 2 -name "*_default_$1"
}
leave_free() { fallocate -l $(($(df -B1 --output=avail "$1" | tail -1) - ($2 << 20))) "$1/ballast"; }
for name in a b; do written $name other 4M; deleted $name; done
for name in c d; do written $name local-path 40M; deleted $name; done
check_equal "$(trashed)" "a b c d"

echo "before an eviction"
leave_free "$data" 285
wait_equal 60 "a b d" trashed
wait_contains 30 "because the disk is low on space" nk 1 events

echo "on another disk"
leave_free other 4
wait_equal 60 "b d" trashed
check_output_lacks Evicted nk 1 events
check_no_output nk 1 get node node1 -o 'jsonpath={.spec.taints}'
rm "$data/ballast" other/ballast

echo "cleanup"
mounts() { findmnt -rno TARGET | grep -c "^$TEST_DIR/other"; }
nk 1 exec deployment/app -- touch /data/rows
check_equal "$(mounts)" 2
net_end 1 TERM
in_net 1 "$KATENA" server --cleanup --data-dir "$data"
check_equal "$(mounts)" 1

echo "backup"
printf 'backup: %s\nbackup-key: "%s"\n' "$TEST_DIR/backup" "$("$KATENA" backup key)" >"$KATENA_CONFIG"
net_node_start 1
wait_equal 120 rows nk 1 exec deployment/app -- ls /data
check_equal "$(trashed)" "b d"
written live local-path 10M
"$KATENA" backup now --data-dir "$data"
size=$(du -sm backup | cut -f1)
((size >= 10 && size < 40)) || fail "the backup has $size MiB, with 10 in a volume and 44 in the trash"

echo "deleting a claim frees a disk that is completely full"
written last other 1M
mount -o remount,nr_inodes="$(df --output=iused other | tail -1 | xargs)" other
deleted last
wait_contains 30 "cannot take it: mkdir" nk 1 events
