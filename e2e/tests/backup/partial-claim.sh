# A file and a claim come back from the backup while the node runs. long/partial-volumes has two nodes and failures.
#
# Tier: full
# Areas: backup, volumes
# Tools: nfs
. "$ROOT/e2e/lib/netns.sh"
trap 'net_finish; umount -l "$TEST_DIR/volumes"' EXIT
NET_OPTIONS=()
net_begin 1
mkdir disk static volumes
mount -t tmpfs -o size=10M tmpfs volumes
backup=(--backup "$TEST_DIR/disk" --backup-key "$("$KATENA" backup key)")
net_node_prepare 1
net_node_start 1 "${backup[@]}" --default-local-storage-path "$TEST_DIR/volumes"
katena() { "$KATENA" "$@" --data-dir "$(net_dir 1)"; }

nk 1 create -f - <<YAML
apiVersion: v1
kind: PersistentVolume
metadata: {name: static}
spec:
  local: {path: $TEST_DIR/static}
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteMany]
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [node1]}]}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: notes}
spec: {storageClassName: "", accessModes: [ReadWriteMany], resources: {requests: {storage: 1Gi}}}
YAML
wait_equal 60 Bound nk 1 get pvc notes -o 'jsonpath={.status.phase}'
echo precious >static/note
touch static/$'\e[2J\xff'
wait_for 60 katena backup now

echo "damage is named, and repaired by the next round"
truncate -s -1 disk/node1/chunks/*/*
check_fails "volume of default/notes: damaged" katena backup verify "${backup[@]}"
check_fails "volume of default/notes: damaged" katena backup status "${backup[@]}"
truncate -s -1 disk/node1/objects/*/*1
check_fails "is damaged" katena backup verify "${backup[@]}"
katena backup now
katena backup verify "${backup[@]}"

echo "so is a volume that no backup has"
nk 1 create -f - <<YAML
---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: far}, spec: {local: {path: /far}, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce],
 nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [gone]}]}]}}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: far},
 spec: {storageClassName: "", volumeName: far, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
YAML
nk 1 wait --for 'jsonpath={.status.phase}=Bound' pv/far pvc/far --timeout 60s
alerts() { nk 1 get --raw '/metrics?troubles=true' | awk '/reason="BackupIncomplete"/ { print $2 }'; } # retired-words: allow
for command in now status verify; do
    check_fails "default/far (far): it is on no node" katena backup $command "${backup[@]}"
done
check_equal "$(alerts)" 1
nk 1 annotate pv far katena.io/backup=false
katena backup now
check_equal "$(alerts)" 0

echo "the damaged objects are from before the repair, and only a claim without a copy is looked for there"
check_fails "the claim has no copy, so choose a time with --at" katena backup list pvc/far
check_contains "$(katena backup list pvc/far --at "$(date -u +%FT%T.%6NZ)")" persistentvolumeclaims/far
rm static/note

check_contains "$(katena backup list pvc/notes)" '\u001b[2J?'
katena restore pvc/notes --file note -y
check_equal "$(cat static/note)" precious

echo spoiled >static/note
check_fails 'no node "other"' katena restore pvc/notes --as old --to-node other -y
fallocate -l 9900K volumes/filler
check_fails "would remain free" katena restore pvc/notes --as old -y
rm volumes/filler
check_no_output ls volumes
katena restore pvc/notes --as old --to-node node1 "${backup[@]}" -y
wait_for 60 nk 1 get serviceaccount default
nk 1 create -f - <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: reader}
spec:
  restartPolicy: Never
  containers: [{name: c, image: "katena.local/busybox:1", command: [cat, /old/note], volumeMounts: [{name: old, mountPath: /old}]}]
  volumes: [{name: old, persistentVolumeClaim: {claimName: old}}]
YAML
wait_equal 120 precious nk 1 logs reader
check_equal "$(cat static/note)" spoiled
