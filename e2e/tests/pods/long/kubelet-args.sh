# The thresholds and log sizes of kubelet-arg take effect, and the disk of default-local-storage-path is monitored.
#
# Tier: long
# Areas: pods
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/image.sh"
trap 'net_finish; umount volumes' EXIT
NET_OPTIONS=()
net_begin 1
mkdir volumes rootfs
mount -t tmpfs -o size=8m none volumes
export KATENA_CONFIG=$TEST_DIR/config.yaml
configure() { printf '%s\n' "default-local-storage-path: $TEST_DIR/volumes" "kubelet-arg: [$1]" >config.yaml; }
katena() { KATENA_DATA_DIR=$(net_dir 1) in_net 1 "$KATENA" "$@"; }

configure image-gc-high-threshold=50
check_fails "image-gc-low-threshold (80) must not be above" katena check
# The disk has to be fuller than 1 %, and that of a test run begins empty.
read -r size used < <(df --output=size,used -B1 . | tail -1)
((used > size / 30)) || fallocate --length $((size / 30)) filler
configure "image-gc-high-threshold=1, image-gc-low-threshold=0, container-log-max-size=1Ki, container-log-max-files=2"
net_cluster_start
tar -xOf "$ROOT/build/images/busybox.tar" layer.tar | tar -x -C rootfs
for name in unused pinned; do image_pack $name.tar localhost/$name:1 rootfs $name; done
katena ctr images import unused.tar
katena image import pinned.tar

wait_for 60 nk 1 get serviceaccount default
nk 1 create -f - <<'YAML'
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
apiVersion: v1
kind: Pod
metadata: {name: busy}
spec:
  terminationGracePeriodSeconds: 1
  volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, while seq 100; do sleep 1; done]
    volumeMounts: [{name: v, mountPath: /v}]
YAML
nk 1 wait --for=condition=Ready pod/busy --timeout=120s

echo "the disk of the volumes fills up"
problems() { nk 1 get --raw /katena/v1/ui/troubles; }
check_output_lacks "$TEST_DIR/volumes" problems
nk 1 exec busy -- dd if=/dev/zero of=/v/big bs=100k count=78
wait_contains 60 "inodes are free in $TEST_DIR/volumes" problems
check_contains "$(katena check 2>&1)" "The volumes in $TEST_DIR/volumes use 8 MiB"

echo "images are collected, except imported ones"
wait_for 300 grep "removed the unused image localhost/unused:1" node1.log
check_contains "$(katena ctr images ls -q)" localhost/pinned:1

echo "meanwhile, the log was rotated several times"
logs() { find "$(net_dir 1)"/pods-logs/default_busy_*/c -type f | wc -l; }
wait_equal 60 2 logs
check_no_output find "$(net_dir 1)/pods-logs" -ignore_readdir_race -type f -size +200k

echo "no disk has a petabyte to spare"
configure '"eviction-hard=nodefs.available<1Pi"'
kill -USR2 "$(net_pid 1)"
wait_equal 120 Evicted nk 1 get pod busy -o 'jsonpath={.status.reason}'
wait_for 60 nk 1 wait --for=condition=DiskPressure node/node1
