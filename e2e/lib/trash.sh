# What the long tests of the volume trash share. Each function asks node 1.
. "$ROOT/e2e/lib/kept.sh"

# trash_class NAME PARAMETERS
trash_class() {
    nk 1 create -f - <<EOF
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: $1}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
parameters: {$2}
EOF
}

# trash_claim NAMESPACE NAME CLASS NODE: a bound claim of 32 MiB.
trash_claim() {
    nk 1 create -n "$1" -f - <<EOF
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: $2, annotations: {volume.kubernetes.io/selected-node: node$4}}
spec: {storageClassName: $3, accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}
EOF
    nk 1 wait -n "$1" --for 'jsonpath={.status.phase}=Bound' "pvc/$2" --timeout 120s
}

# trash_app NAMESPACE CLAIM: a Deployment of the same name, with the claim at /data.
trash_app() {
    nk 1 create -n "$1" -f - <<EOF
apiVersion: apps/v1
kind: Deployment
metadata: {name: $2}
spec:
  selector: {matchLabels: {app: $2}}
  template:
    metadata: {labels: {app: $2}}
    spec:
      terminationGracePeriodSeconds: 1
      hostNetwork: true
      securityContext: {runAsUser: 70}
      containers: [{name: c, image: "katena.local/busybox:1", command: [sleep, "3000"], volumeMounts: [{name: v, mountPath: /data}]}]
      volumes: [{name: v, persistentVolumeClaim: {claimName: $2}}]
EOF
    nk 1 rollout status -n "$1" "deployment/$2" --timeout 120s
}

trashed() { volume 1 trash list -o json | jq -r '[.items[].claim] | sort | join(" ")'; }
