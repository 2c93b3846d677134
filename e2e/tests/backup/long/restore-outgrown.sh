# A volume that had more than its claim comes back whole into a class that enforces sizes. A claim whose expansion has failed
# comes back with the size that it had.
#
# Tier: long
# Areas: backup, volumes
. "$ROOT/e2e/lib/kept.sh"
backups_configure
kept_begin 1 "$ROOT/build/images/busybox.tar"
class() {
    nk 1 create -f - <<<"{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: own}, provisioner: rancher.io/local-path,
        volumeBindingMode: WaitForFirstConsumer, allowVolumeExpansion: true, parameters: {sizeLimit: $1}}"
}
class Never
CLASS=own SIZE=16Mi kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 in_db 1 true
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
nk 1 delete pod/reader pvc/restored
"$KATENA" undo pvc/restored -n default --yes --kubeconfig "$(net_config 1)"
run_with 1 after-undo "cd /restored && echo '$sum' | md5sum -c" restored
