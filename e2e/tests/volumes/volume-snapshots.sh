# Kubernetes' own data sources on the built-in classes: a claim, and a VolumeSnapshot.
# use NAME CLASS [SOURCE]: a claim, and a pod that has it.
#
# Tier: full
# Areas: volumes
# Tools: volume-snapshots
# Variants: agent
use() {
    k create -f - <<Y
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
 spec: {storageClassName: $2, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}, dataSource: ${3:-null}}}
---
{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {terminationGracePeriodSeconds: 1, hostNetwork: true,
 containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, "trap exit TERM; sleep 3000 & wait"], volumeMounts: [{name: d, mountPath: /data}]}],
 volumes: [{name: d, persistentVolumeClaim: {claimName: $1}}]}}
Y
}
create() { k create -f - <<<"---
{apiVersion: snapshot.storage.k8s.io/v1, $1}"; }
snapshot() { create "kind: VolumeSnapshot, metadata: {name: $1}, spec: {$2}"; }
ready() { k wait --for=jsonpath='{.status.readyToUse}'=true "volumesnapshot/$1" --timeout=60s; }
from() { echo "{apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: $1}"; }
day() { k exec "$1" -- cat /data/day; }
names() { k get "$1" -o 'jsonpath={.items[*].metadata.name}'; }

use first kept
wait_for 60 k exec first -- sh -c "echo monday >/data/day"

echo "a clone"
use clone local-path '{kind: PersistentVolumeClaim, name: first}'
wait_equal 60 monday day clone
wait_equal 30 "" names claimsnapshots

echo "a VolumeSnapshot needs no class, and a claim waits for it"
use second kept "$(from monday)"
wait_contains 30 "definitions of snapshot.storage.k8s.io are not installed" k events --for pvc/second
k apply --server-side -f "$TOOLS/volume-snapshots"
k wait --for=condition=Established -f "$TOOLS/volume-snapshots"
snapshot monday "source: {persistentVolumeClaimName: first}"
ready monday
check_equal "$(k get volumesnapshot monday -o 'jsonpath={.status.restoreSize} {.spec.volumeSnapshotClassName}')" "1Gi katena"
k exec first -- sh -c "echo tuesday >/data/day"
wait_equal 60 monday day second

echo "other drivers are left alone"
create "kind: VolumeSnapshotClass, metadata: {name: other}, driver: csi.example, deletionPolicy: Delete"
create "kind: VolumeSnapshotContent, metadata: {name: other}, spec: {driver: csi.example, deletionPolicy: Delete,
    source: {snapshotHandle: x}, volumeSnapshotRef: {namespace: $NS, name: gone, uid: gone}}"
snapshot foreign "volumeSnapshotClassName: other, source: {persistentVolumeClaimName: elsewhere}"
snapshot mismatched "volumeSnapshotClassName: other, source: {persistentVolumeClaimName: first}"
wait_contains 30 "needs a VolumeSnapshotClass with the driver" k get volumesnapshot mismatched -o 'jsonpath={.status.error.message}'
check_no_output k get volumesnapshot/foreign volumesnapshotcontent/other -o 'jsonpath={..status}{..finalizers}'

echo "Retain keeps the data for a content that is provisioned by hand"
create "kind: VolumeSnapshotClass, metadata: {name: retains}, driver: snapshot.katena.io, deletionPolicy: Retain"
snapshot tuesday "volumeSnapshotClassName: retains, source: {persistentVolumeClaimName: first}"
ready tuesday
content=$(k get volumesnapshot tuesday -o 'jsonpath={.status.boundVolumeSnapshotContentName}')
handle=$(k get volumesnapshotcontent "$content" -o 'jsonpath={.status.snapshotHandle}')
k delete volumesnapshot tuesday
k delete volumesnapshotcontent "$content" --timeout=30s
create "kind: VolumeSnapshotContent, metadata: {name: found}, spec: {driver: snapshot.katena.io, deletionPolicy: Delete,
    source: {snapshotHandle: $handle}, volumeSnapshotRef: {namespace: $NS, name: found}}"
snapshot found "source: {volumeSnapshotContentName: found}"
use third local-path "$(from found)"
wait_equal 60 tuesday day third

echo "Delete removes it"
k delete volumesnapshots --all
wait_equal 30 other names volumesnapshotcontents
wait_equal 30 "" names claimsnapshots
k delete pods,pvc --all --wait=false
k delete -f "$TOOLS/volume-snapshots"
