# Undo and the partial restore together, and a StatefulSet that outlived its claim in a terminating namespace.
#
# Tier: long
# Areas: backup, history
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 1
mkdir disk
net_node_prepare 1
net_node_start 1 --backup "$TEST_DIR/disk" --backup-key "$("$KATENA" backup key)"
katena() { "$KATENA" "$@" --data-dir "$(net_dir 1)"; }
rows() { nk 1 -n "$1" exec db-0 -- cat /data/rows; }
price() { nk 1 -n shop get configmap prices -o 'jsonpath={.data.tea}'; }

nk 1 create namespace shop
nk 1 -n shop create configmap prices --from-literal=tea=1
nk 1 -n shop create -f - <<'YAML'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{name: db, image: "katena.local/busybox:1", command: [sleep, "9999"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumeClaimTemplates:
  - metadata: {name: data, annotations: {katena.io/trash: "false"}}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}
YAML
wait_for 180 nk 1 -n shop exec db-0 -- sh -c 'echo precious >/data/rows'
wait_for 120 katena backup now
moment=$(date -u +%FT%T.%6NZ)

echo "undo takes back a restore that overwrote, and one that created"
nk 1 -n shop patch configmap prices -p '{"data": {"tea": "2"}}'
katena restore -n shop --at "$moment" --overwrite --yes
check_equal "$(price)" 1
katena undo --yes
check_equal "$(price)" 2
check_output_lacks katena.io/restoring nk 1 get namespace shop -o yaml
katena restore -n shop --as copy --yes
wait_equal 120 precious rows copy
katena undo --yes
wait_equal 120 "" nk 1 get namespace copy --ignore-not-found
wait_equal 120 shop nk 1 get pv -o 'jsonpath={.items[*].spec.claimRef.namespace}'

echo "the backup fills a claim that undo has left without data"
nk 1 delete namespace shop
wait_equal 120 "" nk 1 get pv -o name
check_fails "its data is gone" katena undo --yes
katena backup now
katena restore pvc/data-db-0 -n shop --yes
wait_equal 120 precious rows shop

echo "the empty claim that a StatefulSet creates does not hide the deleted one"
wait_for 120 katena backup now
nk 1 -n shop delete pvc/data-db-0 pod/db-0 --wait=false # kubectl may take the successor for the deleted one, and wait for ever
wait_for 120 nk 1 -n shop exec db-0 -- test ! -e /data/rows
check_fails "delete the claim first" katena restore pvc/data-db-0 -n shop --yes
nk 1 -n shop scale statefulset/db --replicas 0
nk 1 -n shop delete pvc/data-db-0
katena restore pvc/data-db-0 -n shop --yes
nk 1 -n shop scale statefulset/db --replicas 1
wait_equal 120 precious rows shop

echo "once the backup has copied the empty claim, the restore names the time of the deleted one"
wait_for 120 katena backup now
check_output_lacks warning katena restore pvc/data-db-0 -n shop --as check --dry-run
nk 1 -n shop delete pvc/data-db-0 pod/db-0 --wait=false
wait_for 120 nk 1 -n shop exec db-0 -- test ! -e /data/rows
wait_for 120 katena backup now
nk 1 -n shop scale statefulset/db --replicas 0
nk 1 -n shop delete pvc/data-db-0
earlier=$(katena restore pvc/data-db-0 -n shop --dry-run | sed -n 's/^warning: .* add --at //p')
katena restore pvc/data-db-0 -n shop --at "$earlier" --yes
nk 1 -n shop scale statefulset/db --replicas 1
wait_equal 120 precious rows shop

echo "an object of a deleted namespace comes from before that deletion began, even if there is a new namespace"
katena backup now
nk 1 delete namespace shop
nk 1 create namespace shop
deletion=$(katena backup list sts/db -n shop -o json | jq -r .time)
katena restore -n shop --at "$deletion" --dry-run # refuses a time at which the namespace was terminating
katena restore sts/db -n shop --yes
wait_equal 120 precious rows shop

echo "an interrupted restore whose time has been pruned says how to start anew"
nk 1 create namespace late
nk 1 -n late create quota none --hard=persistentvolumeclaims=0
wait_equal 60 0 nk 1 -n late get quota none -o 'jsonpath={.status.used.persistentvolumeclaims}'
check_fails "repeat the command" katena restore -n shop --at "$moment" --as late --yes
marker=$(nk 1 get namespace late -o 'jsonpath={.metadata.annotations.katena\.io/restoring}')
nk 1 annotate namespace late --overwrite "katena.io/restoring=${marker% *} 2001-01-01T00:00:00Z"
check_fails "remove the annotation" katena restore -n shop --at "$moment" --as late --yes
