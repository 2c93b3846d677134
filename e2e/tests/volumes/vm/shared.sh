# ReadWriteMany with the kernel's NFS client: pods on two nodes share files and locks. On the class mirrored, what either has
# synced survives the loss of the volume's node, and a pod that has a file open is replaced. ONLY=failover leaves out the rest.
#
# Tier: release
# Areas: volumes
# Tools: vm-storage
# shellcheck disable=SC2016 # commands of the pods' shell
. "$ROOT/e2e/lib/drbd.sh"
drbd_begin "$ROOT/build/images/busybox.tar"
for class in mirrored local-path; do
    nk 1 create -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: ${class/mirrored/data-db-0}},
        spec: {storageClassName: $class, accessModes: [ReadWriteMany], resources: {requests: {storage: 100Mi}}}}"
done
# app NODE
app() {
    nk 1 create -f - <<<"{apiVersion: apps/v1, kind: Deployment, metadata: {name: app$1}, spec: {selector: {matchLabels: {app: app$1}},
        template: {metadata: {labels: {app: app$1}}, spec: {terminationGracePeriodSeconds: 1, nodeSelector: {kubernetes.io/hostname: node$1},
            volumes: [{name: m, persistentVolumeClaim: {claimName: data-db-0}}, {name: l, persistentVolumeClaim: {claimName: local-path}}],
            containers: [{name: c, image: 'katena.local/busybox:1', command: [sleep, '3000'],
                volumeMounts: [{name: m, mountPath: /m}, {name: l, mountPath: /l}]}]}}}}"
    wait_for "$PATIENCE" in_app "$1" true
}
in_app() { timeout 60 "$KUBECTL" --kubeconfig "$(net_config 1)" exec "deployment/app$1" -- sh -c "$2"; }

files_and_locks() {
    app 3
    check_contains "$(in_app 3 "grep ' /m ' /proc/mounts")" nfs4
    in_app 2 'echo one >/m/a; echo other >/l/a; sync /m/a'
    check_equal "$(in_app 3 'cat /m/a /l/a' | xargs)" "one other"
    in_app 3 'mkdir /m/dir; seq 100000 >/m/dir/b; chown 70:71 /m/dir/b; sync /m/dir/b'
    check_equal "$(in_app 2 'tail -n 1 /m/dir/b; stat -c %u:%g /m/dir/b' | xargs)" "100000 70:71"
    in_app 2 'echo two >>/m/a; sync /m/a'
    check_equal "$(in_app 3 'xargs </m/a')" "one two"

    echo "a lock of one node holds on the other"
    lock='perl -e '\''open F, ">>", shift or die; $l = pack "s x30", 1; fcntl F, 6, $l or die "locked\n"; sleep shift'\'
    in_app 2 'touch /m/lock'
    on 2 vm "$lock /var/lib/katena/pods/*/volumes/katena.io~claim/m/lock 600 >/dev/null 2>&1 & echo \$! >/holder"
    on 3 vm_wait "$lock /var/lib/katena/pods/*/nfs/m/lock 0 2>&1 | grep locked"
    on 2 vm 'kill $(cat /holder)'
    on 3 vm_wait "$lock /var/lib/katena/pods/*/nfs/m/lock 0"

    echo "a mount outlives a power cut of a volume that cannot move"
    nk 1 patch deployment app3 --type json -p '[{"op": "remove", "path": "/spec/template/spec/volumes/0"},
        {"op": "remove", "path": "/spec/template/spec/containers/0/volumeMounts/0"}]'
    nk 1 rollout status deployment/app3 --timeout="${PATIENCE}s"
    in_app 3 'echo more >>/l/a; sync /l/a'
}

app 2
if [ "${ONLY:-}" = failover ]; then in_app 2 'printf "one\ntwo\n" >/m/a; sync /m/a'; else files_and_locks; fi
# One process closes its file after each write. The other keeps it open, so its exit waits for data that the server has not got.
writer='while echo x >>/m/busy; do sleep 0.2; done & exec >>/m/log; while echo line; do sleep 0.3; done'
nk 1 create -f - <<<"{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {selector: {matchLabels: {app: db}},
    template: {metadata: {labels: {app: db}}, spec: {terminationGracePeriodSeconds: 1, nodeSelector: {kubernetes.io/hostname: node3},
        volumes: [{name: m, persistentVolumeClaim: {claimName: data-db-0}}], containers: [{name: c, image: 'katena.local/busybox:1',
            command: [sh, -c, '$writer'], volumeMounts: [{name: m, mountPath: /m}]}]}}}}"
wait_for "$PATIENCE" in_db 1 'echo three >>/m/a; sync /m/a'
wait_for "$PATIENCE" is_in_sync
old=$(nk 1 get pod db-0 -o 'jsonpath={.metadata.uid}')
power_cut 2
began=$SECONDS

echo "and a pod whose volume fails over is started again"
wait_equal "$PATIENCE" "one two three" timeout 10 "$KUBECTL" --kubeconfig "$(net_config 1)" exec db-0 -- sh -c 'xargs </m/a'
echo "  after $((SECONDS - began)) s"
check_output_lacks "$old" nk 1 get pod db-0 -o 'jsonpath={.metadata.uid}'
check_output_lacks "$old" on 3 vm cat /proc/mounts
[ "${ONLY:-}" != failover ] || exit 0
power_on 2
wait_equal "$PATIENCE" "other more" in_app 3 'xargs </l/a'
check_equal "$(nk 1 get pods -l app=app3 -o 'jsonpath={..restartCount}')" 0
wait_equal "$PATIENCE" "one two three" in_app 2 'xargs </m/a'
