# With containerd 2 and a runc that maps ids: pods with users of their own, read-only trees of mounts, and strict groups.
#
# Tier: long
# Areas: pods
# Tools: runtime
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/portable.sh"
trap 'net_finish; umount tree/below' EXIT
# shellcheck disable=SC2034
NET_OPTIONS=()
PATH=$(runtime_path):$PATH
mkdir -p tree/below
mount -t tmpfs none tree/below
chmod o+x "$E2E_DIR"
umask 077 # of a hardened host
net_begin 1
net_node_prepare 1
net_node_start 1
wait_for 120 nk 1 wait --for condition=Ready node/node1
check_contains "$(nk 1 get node node1 -o 'jsonpath={..containerRuntimeVersion}')" containerd://2.

# pod NAME SPEC VOLUME [MOUNT]
pod() {
    cat <<Y
---
{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {$2,
  volumes: [{name: v, $3}, {name: secret, secret: {secretName: word, defaultMode: 256}}, {name: empty, emptyDir: {}},
    {name: image, image: {reference: "katena.local/busybox:1"}}],
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, 'trap exit TERM; httpd -h /v; sleep 3000 & wait'],
    env: [{name: WORD, valueFrom: {secretKeyRef: {name: word, key: word}}}],
    volumeMounts: [{name: v, mountPath: /v, ${4:-}}, {name: secret, mountPath: /secret}, {name: empty, mountPath: /empty},
      {name: image, mountPath: /image}]}]}}
Y
}
# own_users NAME [LIMITS]: with limits, the pod has a cgroup of its own.
own_users() { pod "$1" "hostUsers: false${2:+, resources: {limits: $2\}}" 'persistentVolumeClaim: {claimName: data}'; }
inside() { nk 1 exec "$1" -- sh -c "$2" | xargs; }
nk 1 create secret generic word --from-literal word=hello
nk 1 create -f - <<Y
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}
$(own_users one)
$(own_users two '{memory: 64Mi}')
$(pod plain 'securityContext: {supplementalGroupsPolicy: Strict, supplementalGroups: [77]}' "hostPath: {path: $PWD/tree}" \
    'readOnly: true, recursiveReadOnly: Enabled')
Y
nk 1 wait --for condition=Ready --timeout 120s pods --all

echo "root of a pod is nobody of the host, nor of another pod, and owns its volumes"
first=$((0x70000000))
range() { inside "$1" 'cat /proc/self/uid_map'; }
check_equal "$({ range one && range two; } | sort -k 2n | xargs)" "0 $first 65536 0 $((first + 65536)) 65536"
check_equal "$(range plain)" "0 0 4294967295"
# shellcheck disable=SC2016 # of the pod's shell
check_equal "$(inside one 'umask 77; echo $WORD >/v/file; touch /empty/file; stat -Lc %u /v/file /empty/file /secret/word; cat /secret/word')" "0 0 0 hello"
check_equal "$(inside two 'cat /v/file')" hello
check_equal "$(stat -c %u "$(nk 1 get pv -o 'jsonpath={..local.path}')/file")" 0
check_equal "$(inside plain "wget -qO- $(nk 1 get pod one -o 'jsonpath={.status.podIP}')/file")" hello
check_fails "Permission denied" setpriv --reuid 65534 --regid 65534 --clear-groups ls "$(net_dir 1)/storage"

echo "what else takes containerd 2"
check_fails "Read-only file system" nk 1 exec plain -- touch /v/below/file
check_equal "$(inside plain 'id -G')" "0 77"
shown() { nk 1 get pod plain -o json | jq -c ".status.containerStatuses[0] | $1"; }
check_equal "$(shown '.user.linux | [.uid, .gid, .supplementalGroups]')" "[0,0,[0,77]]"
check_equal "$(shown '.volumeMounts[0].recursiveReadOnly')" '"Enabled"'
check_equal "$(inside plain 'stat -c %u /image/etc/passwd') $(inside one 'stat -c %u /image/etc/passwd; head -c 4 /image/etc/passwd')" "0 65534 root"

echo "pods keep their users over a restart, and a new one gets others"
before=$(range one)
net_end 1 KILL
net_node_start 1
own_users three | nk 1 create -f -
nk 1 wait --for condition=Ready --timeout 120s pods --all
check_equal "$(range one), $(range three)" "$before, 0 $((first + 2 * 65536)) 65536"
check_equal "$(nk 1 get pods -o 'jsonpath={..restartCount}')" "0 0 0 0"
nk 1 delete pods --all --timeout 120s
wait_equal 60 "" ls "$(net_dir 1)/pods"
