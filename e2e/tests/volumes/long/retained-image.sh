# The retained image of a size-limited volume serves a PersistentVolume that is written by hand, after a reboot.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
kept_begin 1 "$ROOT/build/images/busybox.tar"
nk 1 create -f - <<Y
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: limited}, provisioner: rancher.io/local-path,
 volumeBindingMode: WaitForFirstConsumer, reclaimPolicy: Retain, parameters: {sizeLimit: Always}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: old},
 spec: {storageClassName: limited, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}}
Y
run_with 1 writer "echo orders >/old/rows" old
volume=$(nk 1 get pv -o json | jq '.items[0] | {apiVersion, kind, metadata: {name: "mine"}, spec: (.spec | del(.claimRef))}')
nk 1 delete pod/writer pvc/old
nk 1 delete pv --all
net_end 1 TERM
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
net_node_start 1

nk 1 create -f - <<<"$volume"
nk 1 create -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: new},
    spec: {storageClassName: limited, volumeName: mine, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}}"
run_with 1 reader "grep orders /new/rows" new
