# Pulled images that ctr cannot export and import by itself reach another node, and come back from a backup: one for
# several platforms, and one whose base layer was not downloaded, since an archive had brought it. So does a volume in
# default-local-storage-path, with its pathPattern, and the server token.
#
# Tier: long
# Areas: backup, pods
# Tools: registry
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/image.sh"
trap 'kill "${registry:-}" 2>/dev/null || true; net_finish' EXIT
NET_OPTIONS=()
net_begin 2
hub=10.99.0.254:5000
printf '%s\n' "version: 0.1" "storage: {filesystem: {rootdirectory: $TEST_DIR/registry}}" "http: {addr: '$hub'}" >registry.yaml
"$TOOLS/registry/usr/bin/docker-registry" serve registry.yaml >/dev/null 2>&1 &
registry=$!
wait_for 60 curl -s --noproxy '*' "http://$hub/v2/"
mkdir rootfs disk etc
tar -xOf "$ROOT/build/images/busybox.tar" layer.tar | tar -x -C rootfs
touch rootfs/own
image_pack own.tar own:1 rootfs sh
python3 "$ROOT/e2e/clients/push.py" "http://$hub" platforms 1 own.tar platforms
python3 "$ROOT/e2e/clients/push.py" "http://$hub" based 1 "$ROOT/build/images/busybox.tar" based

echo "mirrors: {'$hub': {endpoint: ['http://$hub']}}" >etc/registries.yaml
printf '%s\n' "backup: $TEST_DIR/disk" "backup-key: '$("$KATENA" backup key)'" \
    "default-local-storage-path: $TEST_DIR/volumes" >etc/config.yaml
export KATENA_CONFIG=$TEST_DIR/etc/config.yaml
net_cluster_start
katena() { "$KATENA" "$@" --data-dir "$(net_dir 1)"; }

# runs NAME NODE IMAGE POLICY
runs() {
    nk 1 run "$1" --image="$hub/$3:1" --image-pull-policy="$4" --restart=Never \
        --overrides="{\"spec\": {\"nodeName\": \"node$2\"}}" -- cp /word /dev/termination-log
    wait_equal 180 "$3" nk 1 get pod "$1" -o 'jsonpath={..state.terminated.message}'
    nk 1 delete pod "$1"
}
wait_for 60 nk 1 get serviceaccount default
for image in platforms based; do runs "pulled-$image" 1 $image IfNotPresent; done

echo "they are shared while the registry is down"
kill "$registry"
for image in platforms based; do runs "shared-$image" 2 $image IfNotPresent; done

echo "an export is imported from a file and from a pipe"
KATENA_DATA_DIR=$(net_dir 1) "$KATENA" ctr images export exported.tar $hub/platforms:1
gzip -1 exported.tar
for source in exported.tar.gz -; do
    katena image remove $hub/platforms:1
    katena image import $source < <(cat exported.tar.gz)
    runs imported 2 platforms Never
done
ARCH=s390x image_pack foreign.tar foreign:1 rootfs sh
check_fails "no image for the CPU architecture" katena image import foreign.tar

echo "the backup has them, and the volume"
nk 1 create -f - <<'YAML'
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: readable}, provisioner: rancher.io/local-path,
 volumeBindingMode: WaitForFirstConsumer, parameters: {pathPattern: "{{ .PVC.Namespace }}/{{ .PVC.Name }}/"}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
 spec: {storageClassName: readable, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
---
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  restartPolicy: Never
  nodeSelector: {kubernetes.io/hostname: node1}
  volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, echo precious >/v/row], volumeMounts: [{name: v, mountPath: /v}]}]
YAML
nk 1 wait --for='jsonpath={.status.phase}=Succeeded' pod/writer --timeout=120s
katena token rotate --new-token "a secret from before the backup"
check_equal "$(katena backup now -o json | jq .upToDate)" true
for i in 1 2; do net_end $i KILL; done
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
rm -r --one-file-system "$(net_dir 1)" volumes
katena restore --node-name node1
check_equal "$(cat volumes/*/row)" precious
net_node_start 1
for image in platforms based; do runs "restored-$image" 1 $image Never; done
wait_equal 60 precious cat volumes/default/data/row
in_net 2 "$KATENA" server --cleanup --data-dir "$(net_dir 2)"
rm -r --one-file-system "$(net_dir 2)"
KATENA_CONFIG=/dev/null net_spawn 2 --join https://10.99.0.1:6443 --token "a secret from before the backup"
wait_equal 120 2 net_acting 1
