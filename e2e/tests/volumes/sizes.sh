# Local volumes hold no more than their claims say, grow, and go without a remainder: in an image, and on btrfs where the
# kernel has it.
#
# Tier: full
# Areas: volumes
# Variants: agent
mkdir image btrfs
ways=(image)
truncate -s 256M disk
mkfs.btrfs -q disk
if mount -o loop disk btrfs; then
    trap 'umount -l btrfs' EXIT
    btrfs quota enable btrfs
    ways+=(btrfs)
fi
pod() {
    cat <<Y
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  securityContext: {runAsUser: 1000}
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, 'trap exit TERM; sleep 1000 & wait'], volumeMounts: [{name: v, mountPath: /v}]}]
  volumes: [{name: v, persistentVolumeClaim: {claimName: $1}}]
Y
}
for way in "${ways[@]}"; do
    cat <<Y
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: $way}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
allowVolumeExpansion: true
parameters: {nodePath: $TEST_DIR/$way, sizeLimit: Always}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $way}
spec: {storageClassName: $way, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
---
$(pod "$way")
Y
done >all.yaml
k create -f all.yaml
k wait --for condition=Ready --timeout 60s pod --all
write() { k exec "$1" -- dd if=/dev/zero of=/v/file bs=1M count="$2" conv=fsync; }
ask() { k patch pvc "$1" -p "spec: {resources: {requests: {storage: $2}}}"; }
told() { k events --for pvc/image | grep "VolumeResizeFailed.*$1"; }
may_resize() { setpriv --dump | grep -q 'bounding.*sys_resource'; }
declare -A full=([image]='No space left' [btrfs]='quota exceeded')
ask image 1Ei
wait_for 60 told 'has no space'
for way in "${ways[@]}"; do
    write "$way" 4
    check_fails "${full[$way]}" write "$way" 20
    ask "$way" 64Mi
    if [ "$way" = image ] && ! may_resize; then
        wait_for 60 told 'needs CAP_SYS_RESOURCE'
        check_equal "$(blockdev --getsize64 "$(losetup -nO NAME -j image/*.img)")" $((64 << 20))
        continue
    fi
    wait_equal 60 64Mi k get pvc "$way" -o 'jsonpath={.status.capacity.storage}'
    write "$way" 20
done

# As after a start of the host.
k delete pod image
umount image/*.img
pod image | k create -f -
wait_equal 60 file k exec image -- ls /v
k delete -f all.yaml --timeout 60s
wait_equal 60 '' k get pv -o 'jsonpath={.items[?(@.metadata.annotations.katena\.io/size-limit)].metadata.name}'
check_contains "$("$KATENA" volume trash purge --all -n "$NS")" "is purged"
check_equal "$(find image btrfs -mindepth 1)" ''

echo "a claim that does not fit goes back to the scheduler, until it does"
mount -t tmpfs -o size=8M none image
trap 'umount -l image btrfs || true' EXIT
k create -f all.yaml
wait_contains 60 "could not provision a volume" k get pod image -o 'jsonpath={.status.conditions[*].message}'
mount -o remount,size=64M image
k wait --for condition=Ready --timeout 90s pod/image
k delete -f all.yaml --timeout 60s
wait_equal 60 '' k get pv -o 'jsonpath={.items[?(@.metadata.annotations.katena\.io/size-limit)].metadata.name}'
