# The btrfs images and replicas of 0.11.0 keep their data and their behaviour through an upgrade, and can be converted. New ones
# are ext4 only after `katena upgrade finish`. DRBD is a stand-in here: see drbd_stand_in.py.
#
# Tier: long
# Areas: volumes, install
# Tools: katena-newest
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
. "$ROOT/hack/lib/release.sh"
[ "$(findmnt -no FSTYPE -T .)" != btrfs ] || skip "the test's directory is on btrfs, which needs no images"
ln -s "$(release_build "$RELEASE_NEWEST")" release
KATENA=$TEST_DIR/release stand_in_begin 3

# use NAME CLASS: a claim of 20Mi, and a Deployment that has it.
use() {
    nk 1 create -f - <<Y
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $1},
 spec: {storageClassName: $2, accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Mi}}}}
---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: $1}, spec: {selector: {matchLabels: {app: $1}}, template: {
 metadata: {labels: {app: $1}}, spec: {terminationGracePeriodSeconds: 1, hostNetwork: true,
  containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "3000"], volumeMounts: [{name: d, mountPath: /data}]}],
  volumes: [{name: d, persistentVolumeClaim: {claimName: $1}}]}}}}
Y
}
inside() { nk 1 exec "$1" -- sh -c "$2"; }
file_system() { inside "$1" "grep ' /data-.* /data ' /proc/self/mountinfo" | sed 's/.* - //; s/ .*//'; }
expand() {
    nk 1 patch pvc "$1" -p "spec: {resources: {requests: {storage: $2}}}"
    wait_equal 60 "$2" nk 1 get pvc "$1" -o 'jsonpath={.status.capacity.storage}'
}
write="head -c 30000000 /dev/urandom >/data/table && md5sum /data/table >/data/sum && sync -f /data" check="md5sum -c /data/sum"
use old kept
wait_equal 90 btrfs file_system deploy/old
for pod in db-0 deploy/old; do inside $pod "$write"; done

echo "the upgrade"
ln -sf "$KATENA" release
for i in 1 2 3; do
    net_end $i TERM
    net_node_start $i
    wait_equal 60 3 net_acting $i
done
use early kept
wait_equal 90 btrfs file_system deploy/early
check_fails "still btrfs" volume 1 convert early
wait_for 60 "$KATENA" upgrade finish --kubeconfig "$(net_config 1)"
wait_for 60 net_agree
use late kept
wait_equal 90 ext4 file_system deploy/late

echo "the old replica grows, and moves"
stand_in_settle
expand data-db-0 400Mi
in_db 1 "fallocate -l 300M /data/large && rm /data/large"
nk 1 drain "node$active" --pod-selector app=db
wait_equal 120 "$passive" runs_on 1
nk 1 uncordon "node$active"
check_equal "$(file_system db-0)" btrfs
in_db 1 "$check"

echo "the old image has more than its claim, and is converted once that is enough"
inside deploy/old "$check"
check_fails "raise that first" volume 1 convert old
expand old 50Mi
volume 1 convert old
wait_equal 90 ext4 file_system deploy/old
inside deploy/old "$check"
