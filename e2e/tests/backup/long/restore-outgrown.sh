# A volume that had more than its claim comes back whole into a class that enforces sizes.
#
# Tier: long
# Areas: backup, volumes
. "$ROOT/e2e/lib/kept.sh"
backups_configure
kept_begin 1 "$ROOT/build/images/busybox.tar"
class() {
    nk 1 create -f - <<<"{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: own}, provisioner: rancher.io/local-path,
        volumeBindingMode: WaitForFirstConsumer, parameters: {sizeLimit: $1}}"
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
