# A replicated volume does not move onto the mount point of a disk that is absent. Its new image has inodes for all its files.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
trap 'net_finish; umount -l "$(net_dir 1)/storage" "$(net_dir 2)/storage"' EXIT
add_disk() { mkdir -p "$(net_dir "$1")/storage" && mount -t tmpfs -o size=200M tmpfs "$(net_dir "$1")/storage"; }
add_disk 1
add_disk 2
kept_begin 2 "$ROOT/build/images/busybox.tar"
SIZE=16Mi kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 in_db 1 "cd /data && seq 5000 | xargs touch"
other=$((3 - $(runs_on 1)))
nk 1 annotate --overwrite pv --all kept.katena.io/copyOnWrite=true katena.io/image-format=ext4
umount "$(net_dir $other)/storage"

nk 1 drain "node$((3 - other))" --pod-selector app=db
wait_for 120 told 1 "the disk for volumes is not mounted"
check_no_output find "$(net_dir $other)/storage" -name 'pvc-*'
add_disk $other
wait_equal 120 $other runs_on 1
check_equal "$(in_db 1 "ls /data | wc -l; stat -fc %T /data" | xargs)" "5000 ext2/ext3"
