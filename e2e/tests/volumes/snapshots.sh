# A snapshot has a volume's data of one moment, outlives its claim, and begins another one.
# use NAME CLASS SIZE [SOURCE]: a claim, and a pod that has it.
#
# Tier: full
# Areas: volumes
# Variants: agent
use() {
    k create -f - <<EOF
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $1}
spec: {storageClassName: $2, accessModes: [ReadWriteOnce], resources: {requests: {storage: $3}}, dataSourceRef: ${4:-null}}
---
apiVersion: v1
kind: Pod
metadata: {name: $1}
spec:
  terminationGracePeriodSeconds: 1
  hostNetwork: true
  containers: [{name: c, image: "katena.local/busybox:1", command: [sh, -c, "trap exit TERM; sleep 3000 & wait"], volumeMounts: [{name: d, mountPath: /data}]}]
  volumes: [{name: d, persistentVolumeClaim: {claimName: $1}}]
EOF
}
told() { k events --for "pvc/$1" | grep "$2"; }
monday='{apiGroup: katena.io, kind: ClaimSnapshot, name: monday}'

use first local-path 2Gi
k wait --for=condition=Ready pod/first --timeout=60s
sum=$(k exec first -- sh -c "seq 100000 | tee /data/numbers | md5sum")
echo '{"apiVersion": "katena.io/v1alpha1", "kind": "ClaimSnapshot", "metadata": {"name": "monday"}, "spec": {"claim": "first"}}' | k create -f -
k wait --for=jsonpath='{.status.readyToUse}'=true claimsnapshot/monday --timeout=60s
k annotate pv "$(k get pvc first -o 'jsonpath={.spec.volumeName}')" kept.katena.io/freezeAtMost=1ms
k exec first -- sh -c "for i in \$(seq 1000); do : >/data/\$i; done"
echo '{"apiVersion": "katena.io/v1alpha1", "kind": "ClaimSnapshot", "metadata": {"name": "slow"}, "spec": {"claim": "first"}}' | k create -f -
too_slow() { k get claimsnapshot slow -o wide | grep "longer than the pods may stand still"; }
wait_for 60 too_slow
k exec first -- sh -c "echo tuesday >/data/numbers"
k delete pod,pvc first

use second kept 2Gi "$monday"
use small local-path 1Gi "$monday"
use filled local-path 2Gi '{apiGroup: example.com, kind: Populator, name: any}'
k wait --for=condition=Ready pod/second --timeout=60s
check_equal "$(k exec second -- sh -c "md5sum </data/numbers")" "$sum"
wait_for 30 told small "requests less than the 2Gi of the snapshot monday"
wait_for 30 told filled "a data source has to be a claim"
k wait --for=condition=Kept=false pvc/second --timeout=60s # there is no other node

volume=$(k get pvc second -o 'jsonpath={.spec.volumeName}')
k delete pod,pvc,claimsnapshot --all
wait_equal 120 "" find "$DATA_DIR/pods" -lname "*/${volume}_*"
wait_equal 120 "" k get pv "$volume" --ignore-not-found
