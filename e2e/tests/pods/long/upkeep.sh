# A node tells how full a volume is, brings an evicted static pod back, and leaves an administrator's disk mounted when it
# is cleaned up.
#
# Tier: long
# Areas: pods
. "$ROOT/e2e/lib/netns.sh"
data=$(net_dir 1)
trap 'net_finish; umount "$data/storage"' EXIT
# shellcheck disable=SC2034
NET_OPTIONS=()
net_begin 1
net_node_prepare 1
mkdir "$data/storage" "$data/pod-manifests"
mount -t tmpfs -o size=256m disk "$data/storage"
cat >"$data/pod-manifests/own.yaml" <<Y
apiVersion: v1
kind: Pod
metadata: {name: own}
spec:
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, 'trap exit TERM; sleep 1000 & wait'], volumeMounts: [{name: v, mountPath: /v}, {name: e, mountPath: /e}]}]
  volumes: [{name: v, persistentVolumeClaim: {claimName: data}}, {name: e, emptyDir: {sizeLimit: 1Mi}}]
Y
net_node_start 1
nk 1 create -f - <<Y
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: sized}, provisioner: rancher.io/local-path,
 volumeBindingMode: WaitForFirstConsumer, parameters: {sizeLimit: Always}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, annotations: {volume.kubernetes.io/selected-node: node1}},
 spec: {storageClassName: sized, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}}
Y
state() { nk 1 get pod own-node1 -o 'jsonpath={.status.phase}{.status.reason}'; }
used() { nk 1 get --raw /stats/summary | jq '.pods[0].volume[0].usedBytes'; }
wait_equal 120 Running state
before=$(used)
nk 1 exec own-node1 -- dd if=/dev/zero of=/v/file bs=1M count=4 conv=fsync
check_equal "$((($(used) - before) >> 20))" 4

nk 1 exec own-node1 -- dd if=/dev/zero of=/e/file bs=1M count=2 || true
wait_equal 180 /v/file nk 1 exec own-node1 -- find /e /v -type f
wait_contains 30 Evicted nk 1 events

net_end 1 TERM
in_net 1 "$KATENA" server --cleanup --data-dir "$data"
check_equal "$(findmnt -rno TARGET | grep "^$data/")" "$data/storage"
