# A volume that had more than its claim comes back whole into a class that enforces sizes. A claim whose expansion has failed
# comes back with the size that it had. A restore of the node keeps an image that has survived on another disk.
#
# Tier: long
# Areas: backup, volumes
. "$ROOT/e2e/lib/kept.sh"
backups_configure
kept_begin 1 "$ROOT/build/images/busybox.tar"
class() {
    nk 1 create -f - <<<"{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: own}, provisioner: rancher.io/local-path,
        volumeBindingMode: WaitForFirstConsumer, allowVolumeExpansion: true, mountOptions: [noexec],
        parameters: {sizeLimit: $1, nodePath: $TEST_DIR/ssd}}"
}
class Never
CLASS=own SIZE=16Mi kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 in_db 1 true
wait_for 60 told 1 MountOptionsIgnored
sum=$(in_db 1 "cd /data && head -c 30000000 /dev/urandom >rows && md5sum rows")
"$KATENA" backup now --data-dir "$(net_dir 1)"
nk 1 delete storageclass own
class Always
"$KATENA" restore pvc/data-db-0 -n default --as restored --yes --data-dir "$(net_dir 1)"
run_with 1 reader "cd /restored && echo '$sum' | md5sum -c && ! fallocate -l 20M more" restored

nk 1 patch pvc restored -p '{"spec": {"resources": {"requests": {"storage": "32Ti"}}}}'
wait_contains 60 VolumeResizeFailed nk 1 events --for pvc/restored
"$KATENA" backup now --data-dir "$(net_dir 1)"
"$KATENA" restore pvc/restored -n default --as again --yes --data-dir "$(net_dir 1)"
run_with 1 after-restore "cd /again && echo '$sum' | md5sum -c" again
nk 1 delete pod/reader --as cleaner --as-group system:masters
nk 1 delete pvc/restored
"$KATENA" undo pvc/restored -n default --yes --kubeconfig "$(net_config 1)"
run_with 1 after-undo "cd /restored && echo '$sum' | md5sum -c" restored

"$KATENA" backup now --data-dir "$(net_dir 1)"
run_with 1 writer "echo newer-than-the-backup >/again/later" again
net_end 1 KILL
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
mkdir old
mv "$(net_dir 1)" ssd/pvc-*_* old/
check_contains "$("$KATENA" restore --node-name node1 --data-dir "$(net_dir 1)")" "the previous image"
grep -qa newer-than-the-backup ssd/*.before-restore-*
net_node_start 1
run_with 1 after-disaster "cd /again && echo '$sum' | md5sum -c" again
