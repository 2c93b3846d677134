# A volume is given to the fsGroup of each pod: all of it, or only when its root is not the group's yet. A walk that has
# not got to its end does not count.
#
# Tier: long
# Areas: volumes, pods
k create -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}'
# start NAME GROUP POLICY
start() {
    k create -f - <<Y
{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {restartPolicy: Never, securityContext: {fsGroup: $2, fsGroupChangePolicy: $3},
  volumes: [{name: v, persistentVolumeClaim: {claimName: data}}], containers: [{name: c, image: "katena.local/busybox:1",
    command: [sh, -c, 'stat -c %g:%a /v /v/* 2>/dev/null; true'], volumeMounts: [{name: v, mountPath: /v}]}]}}
Y
}
seen() {
    k wait --for jsonpath=.status.phase=Succeeded --timeout 120s pod "$1" >/dev/null
    k logs "$1" | xargs
}
start first 10 Always
check_contains "$(seen first)" 10:2777
folder=$(k get pv "$(k get pvc data -o 'jsonpath={.spec.volumeName}')" -o 'jsonpath={.spec.local.path}')
install -m 600 -g 5 /dev/null "$folder/file"
start trusting 10 OnRootMismatch
check_equal "$(seen trusting)" "10:2777 5:600"
start thorough 10 Always
check_equal "$(seen thorough)" "10:2777 10:660"

chattr +i "$folder/file"
trap 'chattr -i "$folder/file" 2>/dev/null || true' EXIT
start other 20 OnRootMismatch
refused() { k events --for pod/other | grep 'FailedMount.*set the group'; }
wait_for 60 refused
chattr -i "$folder/file"
check_equal "$(seen other)" "20:2777 20:660"
k delete pods,pvc --all
