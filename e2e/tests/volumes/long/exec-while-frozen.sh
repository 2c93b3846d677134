# Commands and hooks wait while a pod is frozen for a copy of its volume, and none is refused.
#
# Tier: long
# Areas: volumes, pods
. "$ROOT/e2e/lib/kept.sh"
kept_begin 2 "$ROOT/build/images/busybox.tar"
nk 1 create -f - <<'EOF'
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: often}
provisioner: katena.io/kept
volumeBindingMode: WaitForFirstConsumer
parameters: {every: 1s, freezeAtMost: 60s}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {storageClassName: often, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
EOF
# The file that is being written is read in full during each freeze.
nk 1 create -f - <<EOF
apiVersion: v1
kind: Pod
metadata: {name: db-0}
spec:
  hostNetwork: true
  terminationGracePeriodSeconds: 120
  containers:
  - name: db
    image: katena.local/busybox:1
    command: [sh, -c, "trap exit TERM; head -c 100000000 /dev/urandom >/data/table; while sleep 0.05; do echo row >>/data/table; done"]
    lifecycle: {preStop: {exec: {command: [touch, /host/stopped]}}}
    volumeMounts: [{name: data, mountPath: /data}, {name: host, mountPath: /host}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: host, hostPath: {path: "$TEST_DIR"}}]
EOF
wait_for 120 runs_on 1
node=$(runs_on 1)
id=$(nk 1 get pod db-0 -o 'jsonpath={..containerID}')
freezer=$(find /sys/fs/cgroup -path "*${id##*/}*" \( -name freezer.self_freezing -o -name cgroup.freeze \) 2>/dev/null | sort | head -n 1)
await_freeze() {
    local deadline=$((SECONDS + 120))
    until [ "$(<"$freezer")" = 1 ]; do
        [ $SECONDS -lt $deadline ] || fail "the pod is never frozen"
        sleep 0.01
    done
}

echo "a command that comes during a freeze"
await_freeze
check_equal "$(db_exec "$node" echo ran)" ran
# shellcheck disable=SC2016 # of the pod's shell
descriptors=$(in_db "$node" 'ls -l /proc/$$/fd/; true')
[[ $descriptors != *exec.lock* ]] || fail "a command has inherited the lock of the runtime's wrapper"

echo "commands that start all the time, also as a freeze begins, each run once"
count=0 before=$(newest_copy 1) deadline=$((SECONDS + 300))
until copied 1 1 $((before + 10)) >/dev/null; do
    [ $SECONDS -lt $deadline ] || fail "the commands keep the volume from being copied"
    clients=()
    for i in 1 2 1 2 1 2; do
        in_db "$i" "echo >>/host/commands" &
        clients+=($!)
    done
    for client in "${clients[@]}"; do wait "$client" || fail "a command was refused"; done
    count=$((count + ${#clients[@]}))
done
check_equal "$(wc -l <commands)" "$count"

echo "the preStop hook of a pod that is deleted during a freeze"
await_freeze
nk "$node" delete pod db-0 --timeout=150s
[ -e stopped ] || fail "the hook has not run"
