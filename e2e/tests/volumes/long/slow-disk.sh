# PostgreSQL on a disk of 20 MB/s is replicated and backed up while pgbench runs. Every round completes, the pod pauses
# for less than 5 s, later rounds read about what has changed, and each copy recovers and passes pg_amcheck.
# DATABASE_MB sets the size, and RATE the load of the last rounds. The figures go to the file $FIGURES. The volume is a
# subvolume of btrfs, since the host may lack the device mapper.
#
# Tier: long
# Areas: volumes, backup
# Tools: postgres
. "$ROOT/e2e/lib/kept.sh"
NET_OPTIONS=()
MEGABYTES=${DATABASE_MB:-1000}
PATIENCE=$((300 + MEGABYTES / 2))
[ -d /sys/fs/cgroup/blkio ] || skip "it throttles the disk by cgroup v1"
mkdir -p backup "$(net_dir 1)/storage"
printf 'backup: %s\nbackup-key: "%s"\n' "$TEST_DIR/backup" "$("$KATENA" backup key)" >config.yaml
export KATENA_CONFIG=$TEST_DIR/config.yaml
truncate -s $((MEGABYTES * 4 + 2000))M disk.img
mkfs.ext4 -q -m0 disk.img
mkdir disk
mount -o loop disk.img disk
truncate -s $((MEGABYTES * 4 + 1500))M disk/btrfs.img
mkfs.btrfs -q --mixed disk/btrfs.img
mount -o loop,noatime disk/btrfs.img "$(net_dir 1)/storage"
losetup --direct-io=on "$(findmnt -no SOURCE "$(net_dir 1)/storage")"
device=$(mountpoint -d disk)
# The loop device on that disk does its I/O in the root cgroup.
throttle() { for way in read write; do echo "$device $1" >"/sys/fs/cgroup/blkio/blkio.throttle.${way}_bps_device"; done; }
trap 'throttle 0; net_finish; umount -l "$(net_dir 1)/storage" disk' EXIT
megabytes() { awk -v field="$1" '{ print int($field * 512 / 1e6) }' "/sys/dev/block/$device/stat"; }
read_mb() { megabytes 3; }
written_mb() { megabytes 7; }

kept_begin 2 "$ROOT/build/images/apps/postgres.tar"
nk 1 cordon node2
nk 1 create -f - <<<'{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: images}, provisioner: katena.io/kept,
    volumeBindingMode: WaitForFirstConsumer, parameters: {copyOnWrite: "true"}}'
start="exec postgres -D /data/pg -k /tmp -c max_wal_size=128MB"
# shellcheck disable=SC2016 # the container expands it
CLASS=images SIZE=$((MEGABYTES * 2))M kept_set katena.local/postgres:1 65534 "(while cat /proc/uptime; do sleep 0.05; done >/tmp/ticks &); [ -e /data/pg ] || initdb -k -N /data/pg; $start"
sql() { db_exec 1 psql -h /tmp -qAtc "$1" postgres; }
wait_for 240 sql "select 1"
nk 1 uncordon node2
in_db 1 "pgbench -h /tmp -iq -s $((MEGABYTES / 16 + 1)) postgres && psql -h /tmp -c checkpoint postgres"
throttle 20000000
load() { in_db 1 "(pgbench -h /tmp -n -c 4 -R $1 -T 30000 postgres >/dev/null 2>&1 &)"; }
load 4
in_db 1 ": >/tmp/ticks"

replicate() {
    local before
    before=$(newest_copy 1 | sed s/null/0/)
    nk 1 annotate pv -l '!katena.io/left-by' --overwrite kept.katena.io/every=1s >/dev/null
    wait_for "$PATIENCE" copied 1 1 "$before"
    nk 1 annotate pv -l '!katena.io/left-by' --overwrite kept.katena.io/every=1h >/dev/null
}
back_up() { timeout "$PATIENCE" "$KATENA" backup now --data-dir "$(net_dir 1)"; }
# measure COMMAND: sets read to its megabytes.
measure() {
    local began=$SECONDS before written
    before=$(read_mb) written=$(written_mb)
    "$1"
    read=$(($(read_mb) - before))
    echo "$1: $((SECONDS - began)) s, $read MB read, $(($(written_mb) - written)) MB written" | tee -a "${FIGURES:-figures}"
}
for kind in replicate back_up; do
    for _ in 1 2 3; do measure $kind; done
    ((read < MEGABYTES / 4)) || fail "a later round has read $read MB"
done
committed=$(sql "select count(*) from pgbench_history")
echo "with ${RATE:=100} more transactions a second"
load "$RATE"
wait_equal 300 t sql "select count(*) > $committed + 60 * $RATE from pgbench_history"
for kind in replicate replicate back_up; do measure $kind; done
pause=$(in_db 1 "tr -d '\\0' </tmp/ticks" | awk 'NR > 2 && $1 - last > most { most = $1 - last } { last = $1 } END { print most - 0.05 }')
echo "the longest pause: $pause s" | tee -a "${FIGURES:-figures}"
((${pause%.*} < 5)) || fail "the pod was frozen for $pause s"
check_no_output nk 1 get events --field-selector reason=VolumeNotKept -o name
throttle 0

# is_sound POD, through node 2.
is_sound() {
    wait_equal "$PATIENCE" t nk 2 exec "$1" -- psql -h /tmp -qAtc "select count(*) >= $committed from pgbench_history" postgres
    check_contains "$(nk 2 logs "$1")" "automatic recovery in progress"
    wait_for "$PATIENCE" nk 2 exec "$1" -- pg_amcheck -h /tmp --install-missing --heapallindexed postgres
}
echo "the backup"
"$KATENA" restore pvc/data-db-0 -n default --as restored --yes --data-dir "$(net_dir 1)"
nk 1 get pod db-0 -o json | jq '{apiVersion, kind, metadata: {name: "restored"}, spec: (.spec | {securityContext, containers,
    volumes: [{name: "data", persistentVolumeClaim: {claimName: "restored"}}]} | .containers[0].volumeMounts |= .[:1])}' | nk 1 create -f -
is_sound restored

echo "the replica"
net_end 1 KILL
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
wait_for 120 nk 2 taint node node1 node.kubernetes.io/out-of-service=:NoExecute
wait_for "$PATIENCE" runs_elsewhere 2 1
is_sound db-0
