# A local volume on a block device, for files: a blank device gets a file system once, which pods share and find again. One
# that holds something else is left as it is.
#
# Tier: full
# Areas: volumes
# Variants: agent
truncate -s 16M blank taken
mkswap -q taken
before=$(sha256sum <taken)
blank=$(losetup --find --show blank)
taken=$(losetup --find --show taken)
trap 'losetup -d "$blank" "$taken"' EXIT
volume() {
    cat <<Y
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: $1}
spec:
  accessModes: [ReadWriteOnce]
  capacity: {storage: 16Mi}
  mountOptions: [noatime]
  local: {path: $2}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/os, operator: Exists}]}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec: {accessModes: [ReadWriteOnce], storageClassName: "", volumeName: $1, resources: {requests: {storage: 1Mi}}}
Y
}
pod() {
    cat <<Y
---
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  securityContext: {runAsUser: 1000, fsGroup: 2000}
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, 'trap exit TERM; sleep 1000 & wait'], volumeMounts: [{name: v, mountPath: /v}]}]
  volumes: [{name: v, persistentVolumeClaim: {claimName: $2}}]
Y
}
refused() { k events --for pod/other | grep -F "unknown filesystem type 'swap'"; }
unmounted() { ! grep "^$blank " /proc/self/mounts; }

{ volume blank "$blank"; volume taken "$taken"; pod one blank; pod two blank; pod other taken; } | k create -f -
k wait --for condition=Ready --timeout 120s pod/one pod/two
k exec one -- sh -c 'echo kept >/v/file'
k exec two -- cat /v/file | grep -x kept
k exec two -- cat /proc/mounts | grep "^$blank /v ext4 .*noatime"
wait_for 60 refused
k delete pod one two other
wait_for 60 unmounted
[ "$(sha256sum <"$taken")" = "$before" ] || fail "a device that held something was written to"

pod three blank | k create -f -
k wait --for condition=Ready --timeout 120s pod/three
k exec three -- cat /v/file | grep -x kept
k delete pod three
k delete pvc,pv blank taken

# A raw device is not for volumeMounts.
{ volume raw "$blank" | sed 's/^spec: {/&volumeMode: Block, /; s/^  local:/  volumeMode: Block\n&/'; pod four raw; } | k create -f -
wait_equal 120 CreateContainerConfigError k get pod four -o 'jsonpath={.status.containerStatuses[0].state.waiting.reason}'
k delete pod four
k delete pvc,pv raw
