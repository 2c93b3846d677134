# Volumes in images: their disk space and its warning, a reboot, the trash, and the conversion of a directory.
#
# Tier: full
# Areas: volumes
# Variants: agent
wait_for 60 node_started
# use NAME CLASS [SIZE]: a claim, and a Deployment that has it.
use() {
    k create -f - <<Y
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
 spec: {storageClassName: $2, accessModes: [ReadWriteOnce], resources: {requests: {storage: ${3:-100Mi}}}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: $1}, spec: {selector: {matchLabels: {app: $1}}, template: {
 metadata: {labels: {app: $1}}, spec: {terminationGracePeriodSeconds: 1, hostNetwork: true,
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, "trap exit TERM; sleep 3000 & wait"], volumeMounts: [{name: d, mountPath: /data}]}],
  volumes: [{name: d, persistentVolumeClaim: {claimName: $1}}]}}}}
Y
}
class() { # NAME PROVISIONER PARAMETERS
    k create -f - <<<"---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: $1}, provisioner: $2, volumeBindingMode: WaitForFirstConsumer, parameters: {$3}}"
}
inside() { k exec "deploy/$1" -- sh -c "$2"; }
kind_of() { inside "$1" "grep ' /data ' /proc/self/mountinfo" | awk '{ print $4 ~ /^.data-/ ? "image" : "directory" }'; }
path() { k get pv "$(k get pvc "$1" -o 'jsonpath={.spec.volumeName}')" -o 'jsonpath={..path}'; }
image() { echo "$(dirname "$(readlink "$(path "$1")")").img"; }
host=$(findmnt -no FSTYPE -T "$DATA_DIR")
[ "$host" != btrfs ] || skip "the test's directory is on btrfs, which needs no images"

mkdir small
truncate -s 500M small.img
mkfs.ext4 -q -m0 small.img
mount -o loop small.img small
trap 'umount -l small' EXIT
class plain katena.io/kept ""
class images katena.io/kept 'copyOnWrite: "true"'
class small rancher.io/local-path "copyOnWrite: \"true\", nodePath: $TEST_DIR/small"
use db images
use old kept
use new plain 1Mi
use tight small
wait_equal 90 image kind_of db
wait_equal 60 directory kind_of old
wait_equal 60 directory kind_of new
wait_equal 60 image kind_of tight

echo "a claim holds its size and no more, also on a full disk"
inside db "seq 100000 >/data/orders"
fallocate -l "$(($(df -B1 --output=avail small | tail -1) - 1000000))" small/filler
inside tight "dd if=/dev/zero of=/data/table bs=1M count=20 conv=fsync"
inside tight "dd if=/dev/zero of=/data/large bs=1M count=70 conv=fsync"
check_fails "No space left" inside tight "dd if=/dev/zero of=/data/more bs=1M count=20 conv=fsync"
inside tight "dd if=/dev/urandom of=/data/table bs=1M count=20 conv=notrunc,fsync"

echo "a volume that is almost full is reported"
alerts() { k get --raw '/metrics?troubles=true' | awk '/^katena_troubles.reason="DiskFills"/ { n = $2 } END { print n + 0 }'; }
wait_contains 60 "VolumeAlmostFull" k events --for pvc/tight
check_output_lacks VolumeAlmostFull k events --for pvc/db
[ "$E2E_ROLE" = agent ] || wait_equal 60 2 alerts # the other is for the disk
inside tight "rm /data/large /data/more"

echo "a claim waits for the space of its image"
use crowded small
wait_contains 60 "the volume needs 107 MiB of disk space" k events --for pvc/crowded
rm small/filler

echo "a directory that has more than its claim is not converted"
inside new "dd if=/dev/urandom of=/data/table bs=1M count=20"
check_fails "the volume is unchanged: its files take" "$KATENA" volume convert "$NS/new"

echo "a conversion keeps the data and the path"
inside old "seq 100000 >/data/orders; ln /data/orders /data/link; chown 7:8 /data/orders; chmod 2750 /data"
listing="cd /data; stat -c '%n %a %u %g %Y' . *; stat -c %h link; md5sum orders"
before=$(inside old "$listing") at=$(path old)
"$KATENA" volume convert "$NS/old"
wait_equal 60 image kind_of old
check_equal "$(inside old "$listing") $(path old)" "$before $at"
[ ! -e "$at.converting" ] || fail "the old directory is still there"
wait_equal 90 image kind_of crowded

echo "a reboot"
sum=$(inside db "md5sum /data/orders; sync")
node_end KILL
"$KATENA" "$E2E_ROLE" --cleanup --data-dir "$DATA_DIR"
check_no_match /.images/ /proc/mounts
node_start
wait_equal 90 "$sum" inside db "md5sum /data/orders"
wait_equal 60 20971520 inside tight "stat -c %s /data/table"
check_contains "$("$KATENA" volume list -n "$NS" | grep ' db ')" "everything: it has no replica and no backup"

echo "the trash returns the free space at once, and the rest when it is purged"
file=$(image tight)
k delete deployment,pvc --all
trashed() { "$KATENA" volume trash list -n "$NS" -o json | jq '.items | length'; }
wait_equal 90 5 trashed
(($(du -m "$file" | cut -f1) < 40)) || fail "the image still takes $(du -m "$file")"
"$KATENA" volume trash purge --all -n "$NS"
check_no_output find "$DATA_DIR/storage" small -name '*.img'
k delete storageclass plain images small
