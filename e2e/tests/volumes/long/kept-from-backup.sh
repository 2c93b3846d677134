# A server is replaced, and its volumes are restored with --data-only. A replicated volume continues from its backup or from its
# replica, whichever is newer, and the restored directory is removed.
#
# Tier: long
# Areas: volumes, backup
. "$ROOT/e2e/lib/kept.sh"
backups_configure
kept_begin 2 "$ROOT/build/images/busybox.tar"
nk 1 create -f - <<<'{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: hourly},
    provisioner: katena.io/kept, volumeBindingMode: WaitForFirstConsumer, parameters: {every: 1h}}'
nk 1 create -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: quick},
    spec: {storageClassName: quick, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}}'
nk 1 cordon node1 # so that no volume fails over
last_copy() { volume 1 list -o json | jq -er --arg claim "$1" '.items[] | select(.claim == $claim) | .lastCopy // empty'; }
is_past() { [[ $(date -u +%FT%TZ) > $1 ]]; }
copied_after() { [[ $(last_copy "$1") > $2 ]]; }

CLASS=hourly SIZE=64Mi kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 runs_on 1
wait_for 120 last_copy data-db-0
wait_for 10 is_past "$(last_copy data-db-0)"
in_db 1 "echo backup >/data/file"
run_with 2 second "echo backup >/quick/file" quick
wait_for 120 "$KATENA" backup now --data-dir "$(net_dir 2)"
backed_up=$(date -u +%FT%TZ)
wait_for 10 is_past "$backed_up"
run_with 2 third "echo replica >/quick/file" quick
wait_for 120 copied_after quick "$backed_up"

net_end 2 KILL
in_net 2 "$KATENA" server --cleanup --data-dir "$(net_dir 2)"
mv "$(net_dir 2)" lost
"$KATENA" restore --data-only --node-name node2 --data-dir "$(net_dir 2)"
check_equal "$(cat "$(net_dir 2)"/storage/from-backup/*/file | xargs)" "backup backup"
net_node_start 2 --replace node2
wait_equal 120 backup in_db 1 "cat /data/file"
run_with 2 reader "cat /quick/file" quick
check_equal "$(nk 1 logs reader)" replica
wait_equal 60 "" find "$(net_dir 2)/storage/from-backup" -name 'pvc-*'
check_equal "$(retained_count 1)" 0
