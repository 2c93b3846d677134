# The volume of a file server is replicated and backed up although the server holds a write lease. It moves from XFS to ext4 with an
# extended attribute that is too large for that.
#
# Tier: long
# Areas: volumes, backup
# Tools: xfs
. "$ROOT/e2e/lib/kept.sh"
trap 'net_finish; umount -l "$TEST_DIR"/node?/storage' EXIT
mkdir -p node{1,2}/storage
truncate -s 400M disk{1,2}
mkfs.xfs -q disk1
mkfs.ext4 -q disk2
for i in 1 2; do mount -o loop "disk$i" "node$i/storage"; done
cc -static -o lease_holder "$ROOT/e2e/fakes/lease_holder.c"
backups_configure
kept_begin 2 "$ROOT/build/images/busybox.tar"
nk 1 cordon node2
kept_set katena.local/busybox:1 0 "until [ -e /data/start ]; do sleep 1; done; exec /data/lease_holder /data/document"
wait_for 120 in_db 1 "for i in \$(seq 500); do echo >/data/other\$i; done"
nk 1 uncordon node2
data=$(echo node1/storage/pvc-*/)
cp lease_holder "$data"
touch "$data/start"
wait_for 60 test -s "$data/document"
for _ in 1 2 3; do wait_for 60 copied 1 1 "$(newest_copy 1 | grep . || echo 0)"; done
"$KATENA" backup now --data-dir "$(net_dir 1)"
check_no_match "katena volume convert" node1.log

python3 -c 'import os, sys; os.setxattr(sys.argv[1], "user.stream", b"s" * 8000)' "$data/start"
nk 1 drain node1 --ignore-daemonsets
wait_equal 120 2 runs_on 1
in_db 1 "grep -q ^user.stream=0x7373 /data/katena-unrestored-attributes"
wait_contains 60 AttributesNotRestored nk 1 events --for pod/db-0
