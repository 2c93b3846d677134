# A mirrored volume whose replicas are lost, outdated or impossible, and copies of one. DRBD is a stand-in here: see
# drbd_stand_in.py.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
stand_in_begin 5
in_db 1 "echo one >/data/rows; sync /data/rows"
others() { seq 5 | grep -vx -e "$active" -e "$passive"; }

echo "a clone"
nk 1 create -f - <<<'{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: clone}, spec: {storageClassName: mirrored,
    accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}, dataSource: {kind: PersistentVolumeClaim, name: data-db-0}}}'
run_with "$passive" reader "grep one /clone/rows" clone
wait_equal 60 InSync mirrored reason clone
nk 1 delete pod/reader pvc/clone

echo "the replicas of several new volumes are filled one after the other"
for name in one two three; do
    nk 1 create -f - <<<"{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: $name},
        spec: {storageClassName: mirrored, accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}}"
done
"$KUBECTL" --kubeconfig "$(net_config 1)" get pv --watch -o json >volumes &
watcher=$!
records() {
    jq 'select(.spec.claimRef.name | IN("one", "two", "three")).metadata.annotations["katena.io/mirror"] // empty | fromjson' volumes | jq -s "$1"
}
run_with "$active" several "touch /one/a /two/b /three/c" one two three
wait_equal 60 3 records 'map(select(.inSync).id) | unique | length'
kill $watcher
# shellcheck disable=SC2016 # a variable of jq
check_equal "$(records '[foreach .[] as $record ({}; .[$record.id] = $record;
    map(select(.secondary and (.started | not) and .replicas[.secondary].state != "Consistent")) | length)] | max')" 1
nk 1 delete pod/several pvc/{one,two,three}

echo "the secondary is removed, and replaced"
ASKED=$active
host_dies "$passive"
wait_equal 60 Degraded mirrored reason
wait_for 120 "$KATENA" node remove "node$passive" --data-dir "$(net_dir "$ASKED")"
removed=$passive
stand_in_settle
check_output_differs "$removed" secondary

echo "the primary dies while the secondary is outdated"
ASKED=$(others | grep -vx "$removed" | head -n 1)
in_net "$passive" bin/drbd-test cut
wait_equal 60 Degraded mirrored reason
host_dies "$active"
in_net "$passive" bin/drbd-test heal
wait_equal 120 PrimaryLost mirrored reason
check_equal "$(primary)" "$active"
check_output_lacks "nothing: it is mirrored" volume "$ASKED" list
check_contains "$(volume "$ASKED" promote data-db-0)" "continues with the replica on node node$passive"
wait_equal 120 "$passive" runs_on "$ASKED"

echo "the former primary retains its replica"
net_node_start "$active"
wait_equal 120 ImageRetained mirrored reason
image=$(record '.replicas[].retained // empty')
dumpe2fs -h "$image" >/dev/null
rm "$image"
stand_in_settle
