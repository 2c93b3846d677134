# A pod names two replicated volumes that are on different nodes. They move to one, with their last writes: to that of the
# volume which another pod is using, if there is one.
#
# Tier: long
# Areas: volumes
# Variants: agent
. "$ROOT/e2e/lib/kept.sh"
kept_begin 2 "$ROOT/build/images/busybox.tar"
for i in 1 2; do
    nk 1 create -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: v$i},
        spec: {storageClassName: quick, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}"
    run_with $i "writer$i" "echo $i >/v$i/word" "v$i"
done
read_both() {
    nk 1 create -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: both}, spec: {hostNetwork: true, restartPolicy: Never,
    volumes: [{name: v1, persistentVolumeClaim: {claimName: v1}}, {name: v2, persistentVolumeClaim: {claimName: v2}}],
    containers: [{name: c, image: 'katena.local/busybox:1', command: [cat, /v1/word, /v2/word],
        volumeMounts: [{name: v1, mountPath: /v1}, {name: v2, mountPath: /v2}]}]}}"
    wait_equal 120 Succeeded nk 1 get pod both -o 'jsonpath={.status.phase}'
    check_equal "$(nk 1 logs both | xargs)" "1 2"
    at=$(nk 1 get pod both -o 'jsonpath={.spec.nodeName}')
    nk 1 delete pod both
}
read_both
check_equal "$(nk 1 get events --field-selector reason=VolumeMoved -o name | wc -l)" 1

echo "one moves off a cordoned node, and the other is in use"
before=$at
nk 1 create -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: user}, spec: {hostNetwork: true,
    volumes: [{name: v, persistentVolumeClaim: {claimName: v1}}],
    containers: [{name: c, image: 'katena.local/busybox:1', command: [sleep, '3000'], volumeMounts: [{name: v, mountPath: /v}]}]}}"
nk 1 wait --for=condition=Ready pod/user --timeout=120s
nk 1 cordon "$before"
run_with $((3 - ${before#node})) away true v2
nk 1 uncordon "$before"
read_both
check_equal "$at" "$before"

echo "what a crash has left of a move is removed"
left=$(net_dir 2)/storage/$(nk 1 get pvc v1 -o 'jsonpath={.spec.volumeName}').restoring
net_end 2 KILL
mkdir -p "$left/part"
net_node_start 2
wait_for 60 test ! -e "$left"
