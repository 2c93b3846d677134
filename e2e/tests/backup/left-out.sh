# A server comes back from its backup although one volume does not fit. No pod starts on that volume, its copy stays, and the
# command that the restore prints brings it back. A volume that has outgrown its claim is restored too.
#
# Tier: full
# Areas: backup, volumes
. "$ROOT/e2e/lib/netns.sh"
trap 'net_finish; umount -l "$TEST_DIR/volumes"' EXIT
mkdir disk volumes
export KATENA_CONFIG=$TEST_DIR/config.yaml
printf 'backup: %s/disk\nbackup-key: "%s"\ndefault-local-storage-path: %s/volumes\n' \
    "$TEST_DIR" "$("$KATENA" backup key)" "$TEST_DIR" >"$KATENA_CONFIG"
mount -t tmpfs -o size=20M tmpfs volumes
NET_OPTIONS=()
net_begin 1
net_node_prepare 1
net_node_start 1
katena() { in_net 1 "$KATENA" "$@" --data-dir "$(net_dir 1)"; }

# add_pod NAME SCRIPT
add_pod() {
    nk 1 create -f - <<YAML
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  terminationGracePeriodSeconds: 0
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, "$2; exec sleep 3000"], volumeMounts: [{name: v, mountPath: /v}]}]
  volumes: [{name: v, persistentVolumeClaim: {claimName: $1}}]
YAML
}
# The large one is a hostPath volume, whose directory the kubelet would create.
wait_for 60 nk 1 get serviceaccount default
for claim in small:local large:hostPath; do
    nk 1 create -f - <<YAML
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: ${claim%:*}, annotations: {volumeType: ${claim#*:}}}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
YAML
done
add_pod small "echo run >>/v/runs; wc -l </v/runs"
add_pod large "head -c 8388608 /dev/urandom >/v/table; echo written"
wait_equal 120 1 nk 1 logs small
wait_equal 120 written nk 1 logs large
sum=$(cat volumes/*_large/table | md5sum)
wait_for 60 katena backup now

net_end 1 TERM
katena server --cleanup
rm -rf --one-file-system "$(net_dir 1)" volumes/*
mount -o remount,size=4M volumes
if printed=$(katena restore --node-name node1 2>&1); then fail "the restore has succeeded"; fi
echo "$printed"
check_contains "$printed" "volume of default/small: restored"
check_contains "$printed" "volume of default/large: NOT RESTORED"
check_no_output find volumes -name table

net_node_start 1
wait_equal 120 2 nk 1 logs small
is_refused() { nk 1 get events --field-selector involvedObject.name=large,reason=FailedMount | grep "has left out"; }
wait_for 60 is_refused
katena backup now || true

echo "with enough space, the printed command restores it"
mount -o remount,size=20M volumes
nk 1 delete pod large
nk 1 delete pvc large
read -ra command <<<"$(grep -o "restore pvc/large .*" <<<"$printed")"
katena "${command[@]}" -y
check_equal "$(cat volumes/*/table | md5sum)" "$sum"

echo "a directory that has more than an image of its claim would hold"
mount -o remount,size=200M volumes
nk 1 annotate pv "$(nk 1 get pvc small -o 'jsonpath={.spec.volumeName}')" kept.katena.io/copyOnWrite=true katena.io/image-format=ext4
sum=$(nk 1 exec small -- sh -c 'head -c 20000000 /dev/urandom >/v/grown; md5sum </v/grown')
katena backup now
katena restore pvc/small -n default --as again -y
check_equal "$(md5sum <"$(nk 1 get pv "$(nk 1 get pvc again -o 'jsonpath={.spec.volumeName}')" -o 'jsonpath={..path}')/grown")" "$sum"
