# A claim gets a directory of the node with its first pod; the next pod finds what the first one wrote, after a restart
# of the node too; and the data goes with the claim, once no pod uses it.
#
# Tier: ci
# Areas: volumes
# Variants: agent, tsan
check_equal 'local-path (default)' "$(k get storageclass local-path --no-headers | sed 's/ *rancher.*//')"
cat >claim.yaml <<'Y'
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
Y
k apply -f claim.yaml
pod() { # NAME COMMAND
    cat <<Y
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: 0
  securityContext: {runAsUser: 1000}
  containers: [{name: main, image: "katena.local/busybox:1", command: [sh, -c, "$2"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
Y
}
event() { k events --for "pvc/data" -o "jsonpath={.items[?(@.reason==\"$1\")].message}"; }
wait_equal 30 'waiting for first consumer to be created before binding' event WaitForFirstConsumer
pod writer 'echo kept >/data/file' | k apply -f -
wait_equal 60 Succeeded k get pod writer -o 'jsonpath={.status.phase}'
volume=$(k get pvc data -o 'jsonpath={.spec.volumeName}')
check_equal "Bound $volume Bound" "$(k get pvc data -o 'jsonpath={.status.phase}') $volume $(k get pv "$volume" -o 'jsonpath={.status.phase}')"
folder=$(k get pv "$volume" -o 'jsonpath={.spec.local.path}')
check_equal kept "$(cat "$folder/file")"
if [ -z "$(k get pv "$volume" -o 'jsonpath={.metadata.annotations.katena\.io/size-limit}')" ]; then
    unlimited() { event SizeNotEnforced | grep 'The size of the claim is not enforced'; }
    wait_for 30 unlimited
fi

node_end TERM
node_start
pod reader 'cat /data/file; sleep 1000' | k apply -f -
wait_equal 60 kept k logs reader
k delete pvc data --wait=false
status() { k get pvc data --no-headers | awk '{print $2}'; }
wait_equal 30 Terminating status
k delete pod writer reader
wait_for 60 [ ! -e "$folder" ]
wait_equal 30 '' k get pv,pvc -o name

echo "a pod that is deleted in the foreground and its ephemeral volume do not wait for each other"
k create -f - <<<'---
{apiVersion: v1, kind: Pod, metadata: {name: brief}, spec: {terminationGracePeriodSeconds: 1,
 containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "1000"]}], volumes: [{name: v, ephemeral:
 {volumeClaimTemplate: {spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Mi}}}}}}]}}'
k wait pod/brief --for condition=Ready --timeout 60s
k delete pod brief --cascade=foreground --timeout 60s
wait_equal 30 '' k get pv,pvc -o name
