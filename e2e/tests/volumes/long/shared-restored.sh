# What another node has written to a ReadWriteMany volume comes back from the backup and from the trash, and is exported again.
# The client is libnfs, as in the test shared.
#
# Tier: long
# Areas: volumes, backup
# Tools: nfs
. "$ROOT/e2e/lib/kept.sh"
mkdir target
export KATENA_CONFIG=$TEST_DIR/config.yaml
printf 'backup: %s/target\nbackup-key: none\n' "$TEST_DIR" >"$KATENA_CONFIG"
NET_OPTIONS=(--disable ingress)
net_begin 2
net_cluster_start
katena() { in_net 1 "$KATENA" "$@" --data-dir "$(net_dir 1)"; }
# pod NAME NODE CLAIM
pod() {
    nk 1 create -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {terminationGracePeriodSeconds: 0, hostNetwork: true,
        nodeSelector: {kubernetes.io/hostname: node$2}, volumes: [{name: v, persistentVolumeClaim: {claimName: $3}}],
        containers: [{name: c, image: 'katena.local/busybox:1', command: [sleep, '3000'], volumeMounts: [{name: v, mountPath: /v}]}]}}"
}
pv_of() { nk 1 get pv "$(nk 1 get pvc "$1" -o 'jsonpath={.spec.volumeName}')" -o json; }
# url CLAIM FILE
url() { echo "nfs://10.99.0.1//$2?version=4&nfsport=$(pv_of "$1" | jq -r '.metadata.annotations["katena.io/share"] | fromjson | .port')"; }
read_far() { in_net 2 timeout 10 nfs-cat "$(url "$@")"; }
write_far() { in_net 2 timeout 10 nfs-cp word "$(url "$@")"; }
# is_served CLAIM FILE: both nodes read the word, and the volume still has its size.
is_served() {
    pod "near-$1" 1 "$1"
    nk 1 wait --for=condition=Ready "pod/near-$1" --timeout=120s
    pod "far-$1" 2 "$1"
    wait_equal 90 precious read_far "$1" "$2"
    check_equal "$(wait_for 60 nk 1 exec "near-$1" -- true && nk 1 exec "near-$1" -- cat "/v/$2")" precious
    check_fails "No space left" nk 1 exec "near-$1" -- fallocate -l 40M /v/large
    nk 1 exec "near-$1" -- rm /v/large
}
trashed() { volume 1 trash list -o json | jq -r '[.items[].claim] | sort | join(" ")'; }

echo precious >word
for class in kept local-path; do
    nk 1 create -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $class},
        spec: {storageClassName: $class, accessModes: [ReadWriteMany], resources: {requests: {storage: 32Mi}}}}"
    pod "near-$class" 1 "$class"
    nk 1 wait --for=condition=Ready "pod/near-$class" --timeout=120s
    pod "far-$class" 2 "$class"
    wait_for 90 write_far "$class" a
done
wait_for 60 katena backup now

echo "a file comes back while the volume is exported"
nk 1 exec near-kept -- rm /v/a
katena restore pvc/kept --file a -y
wait_equal 60 precious read_far kept a

echo "the claims come back under other names"
for class in kept local-path; do
    katena restore "pvc/$class" --as "old-$class" -y
    is_served "old-$class" a
done

echo "the trash has what was written after the backup"
for class in kept local-path; do wait_for 90 write_far "$class" b; done
nk 1 delete pod {near,far}-{kept,local-path,old-local-path}
nk 1 delete pvc kept local-path
wait_equal 120 "kept local-path" trashed
for class in kept local-path; do
    volume 1 trash restore "default/$class"
    is_served "$class" b
done

echo "the whole node comes back"
katena backup now
for i in 1 2; do
    net_end $i KILL
    in_net $i "$KATENA" server --cleanup --data-dir "$(net_dir $i)"
    rm -rf --one-file-system "$(net_dir $i)"
done
katena restore --node-name node1
net_node_start 1
net_node_prepare 2
net_node_start 2
wait_for 120 nk 1 wait --for=condition=Ready node/node2
nk 1 delete pod --all
is_served kept b
is_served local-path b
