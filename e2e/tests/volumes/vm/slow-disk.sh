# An ext4 image with FILES_GB of files on a disk of 20 MB/s is backed up from snapshots of the device mapper while a pod overwrites them.
# Each of ROUNDS completes, and the pod pauses for less than 5 s. At 10 GB, a round takes about half an hour.
#
# Tier: release
# Areas: volumes, backup
# Tools: vm-storage
# shellcheck disable=SC2016 # commands of the pod's shell
. "$ROOT/e2e/lib/drbd.sh"
FILES=${FILES_GB:-10}
MACHINES=(2) DATA_DISK=$((FILES * 3 / 2 + 3))G
backups_configure
drbd_begin "$ROOT/build/images/busybox.tar"
nk 1 create -f - <<<'{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: images}, provisioner: rancher.io/local-path,
    volumeBindingMode: WaitForFirstConsumer, parameters: {copyOnWrite: "true"}}'
CLASS=images SIZE=$((FILES + 1))G kept_set katena.local/busybox:1 0 "exec sleep 30000"
wait_for "$PATIENCE" runs_on 1
in_db 1 "cd /data; seq 130000 | head -c 500000 >piece; for i in \$(seq 100); do cat piece; done >part"
for file in $(seq "$FILES"); do
    in_db 1 "cd /data; for i in \$(seq 20); do cat part; done >$file; sync $file"
done
throttle 2 20000000

# Like a database, it syncs a log all the time, and leaves scattered pages of all files to the kernel's writeback.
in_db 1 "cd /data; (while :; do
    dd if=piece of=\$((RANDOM % $FILES + 1)) bs=8192 count=1 seek=\$((RANDOM * 3)) conv=notrunc
    dd if=piece of=log bs=8192 count=1 conv=notrunc,fsync; sleep 0.25; done >/dev/null 2>&1 &)"
in_db 1 '(while read -r now _ </proc/uptime; do echo $now; sleep 0.2; done >/dev/shm/ticks 2>&1 &)'
listed() { "$KATENA" backup list pvc/data-db-0 -n default -o json --data-dir "$(net_dir 1)" | jq -r "$1"; }
# The volume may have a copy from before its files were written.
has_copy_since() { [ "$(listed ".copies[0] >= \"$1\"")" = true ]; }
for round in $(seq "${ROUNDS:-1}"); do
    began=$SECONDS since=$(date -u +%FT%T)
    # The command waits ten minutes for an agent, which then goes on.
    until has_copy_since "$since"; do
        "$KATENA" backup now --data-dir "$(net_dir 1)" 2>errors || check_contains "$(<errors)" "has not finished its copy yet"
    done
    echo "copy $round: after $((SECONDS - began)) s"
    check_equal "$(listed '[.files[] | select(.size == 1000000000)] | length')" "$FILES"
done
pause=$(in_db 1 'cat /dev/shm/ticks' | awk 'NR > 1 && $1 - last > most { most = $1 - last } { last = $1 } END { print most - 0.2 }')
echo "the longest pause: $pause s"
((${pause%.*} < 5)) || fail "the pod was frozen for $pause s"
check_output_lacks NotCopyOnWrite nk 1 events --for pvc/data-db-0
