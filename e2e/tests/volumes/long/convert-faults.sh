# The node is killed while it converts a claim. Also converts the claim of a pod that names its node, and a ReadWriteMany
# claim; restores into a namespace that was made again; and swaps a retained volume that has a size limit.
#
# Tier: long
# Areas: volumes
# Tools: nfs
. "$ROOT/e2e/lib/kept.sh"
NET_OPTIONS=()
net_begin 1
net_cluster_start
nk 1 create -f - <<Y
---
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: image}, provisioner: rancher.io/local-path,
 volumeBindingMode: WaitForFirstConsumer, parameters: {sizeLimit: Always}}
Y
CLASS=local-path SIZE=200Mi kept_set katena.local/busybox:1 0 "exec sleep 3000"
sum() { in_db 1 "md5sum </data/large"; }
volume_of() { nk 1 get pvc "$@" -o 'jsonpath={.spec.volumeName}'; }
path_of() { nk 1 get pv "$(volume_of "$@")" -o 'jsonpath={.spec.local.path}{.spec.hostPath.path}'; }
claim() { # NAMESPACE NAME CLASS MODE
    nk 1 create -n "$1" -f - <<Y
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $2, annotations: {volume.kubernetes.io/selected-node: node1}},
 spec: {storageClassName: $3, accessModes: [$4], resources: {requests: {storage: 200Mi}}}}
Y
    nk 1 wait -n "$1" --for 'jsonpath={.status.phase}=Bound' "pvc/$2" --timeout 60s
}
wait_for 120 in_db 1 "head -c 100000000 /dev/urandom >/data/large"
original=$(sum)

for sign in "blobs/*snap*" "storage/*.filling"; do
    echo "the node is killed when it has $sign"
    old=$(volume_of data-db-0)
    volume 1 convert data-db-0 --class image &
    for ((i = 0; i < 6000; i++)); do
        ! compgen -G "$(net_dir 1)/$sign" >/dev/null || break
        sleep 0.01
    done
    net_end 1 KILL
    check_equal "$((i < 6000))" 1
    wait $! || true
    net_node_start 1
    wait_equal 120 "$original" sum
    wait_equal 60 persistentvolumeclaim/data-db-0 nk 1 get pvc,claimsnapshots -o name
    wait_equal 60 "persistentvolume/$(volume_of data-db-0)" nk 1 get pv -o name
    echo "$old has become $(volume_of data-db-0)"
    check_no_output find "$(net_dir 1)/storage" -maxdepth 1 -name '*.filling'
done

echo "a pod that names its node waits for the new volume"
nk 1 patch statefulset db -p 'spec: {template: {spec: {nodeName: node1}}}'
nk 1 rollout status statefulset/db --timeout 120s
volume 1 convert data-db-0 --class kept
wait_equal 120 "$original" sum

echo "a retained volume with a size limit"
claim default left image ReadWriteOnce
nk 1 create -f - <<Y
---
{apiVersion: v1, kind: Pod, metadata: {name: writer}, spec: {restartPolicy: Never, hostNetwork: true,
 volumes: [{name: d, persistentVolumeClaim: {claimName: left}}],
 containers: [{name: c, image: "katena.local/busybox:1", command: [touch, /d/retained], volumeMounts: [{name: d, mountPath: /d}]}]}}
Y
nk 1 wait --for 'jsonpath={.status.phase}=Succeeded' pod/writer --timeout 60s
nk 1 patch pv "$(volume_of left)" --type merge -p "$(jq -n --arg now "$(date -u +%FT%TZ)" '{spec: {persistentVolumeReclaimPolicy: "Retain"}, metadata: {
    labels: {"katena.io/left-by": "x"}, annotations: {"katena.io/retained":
        {reason: "ClaimDeleted", claim: "data-db-0", claimUID: "gone", node: "node1", time: $now, reclaimPolicy: "Delete"} | tojson}}}')"
wait_contains 60 retained-volume nk 1 get conflicts -A
volume 1 swap left
wait_for 120 in_db 1 "test -f /data/retained"
check_no_output nk 1 get conflicts -A -o name

echo "a shared volume, in a namespace that is made again"
nk 1 create namespace shop
claim shop files local-path ReadWriteMany
echo draft >"$(path_of -n shop files)/letter"
volume 1 convert shop/files --class kept
shared=$(volume_of -n shop files)
nk 1 delete namespace shop
wait_contains 60 "$shared" volume 1 trash list
check_fails "the namespace shop is gone" volume 1 trash restore "$shared"
nk 1 create namespace shop
volume 1 trash restore "$shared"
nk 1 wait -n shop --for 'jsonpath={.status.phase}=Bound' pvc/files --timeout 60s
check_equal "$(cat "$(path_of -n shop files)/letter")" draft
