# Claims and files come back from the backup into a running cluster of two nodes, each with a target of its own.
#
# Tier: long
# Areas: backup, volumes
# Tools: chromium
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 2
key=$("$KATENA" backup key)
start() { net_node_start "$1" --backup "$TEST_DIR/disk$1" --backup-key "$key"; }
for i in 1 2; do
    mkdir "disk$i"
    net_node_prepare "$i"
    start "$i"
done
wait_equal 120 2 net_acting 1
katena() { KUBECONFIG=$(net_config 1) "$KATENA" "$@"; }
restore() { katena restore "$@" --yes; }
back_up() { for i in 1 2; do wait_for 120 "$KATENA" backup now --data-dir "$(net_dir "$i")"; done; }
in_db() { nk 1 -n "$1" exec db-0 -- sh -ec "$2"; }
contents() { in_db "$1" 'cd /v; find . -type f | sort | xargs md5sum; stat -c "%N %u %a %h" data/*'; }
volume_of() { nk 1 -n "$1" get pvc "$2" -o 'jsonpath={.spec.volumeName}'; }
path_of() { nk 1 get pv "$(volume_of "$@")" -o 'jsonpath={.spec.local.path}{.spec.hostPath.path}'; }
claim() { echo "{metadata: {name: $1}, spec: {storageClassName: $2, accessModes: [ReadWriteOnce], resources: {requests: {storage: 16Mi}}}}"; }

nk 1 create namespace shop
nk 1 -n shop create -f - <<YAML
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: limited}
provisioner: rancher.io/local-path
volumeBindingMode: WaitForFirstConsumer
parameters: {sizeLimit: Always, pathPattern: "{{ .PVC.Namespace }}/{{ .PVC.Name }}"}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      nodeSelector: {kubernetes.io/hostname: node2}
      containers:
      - name: db
        image: katena.local/busybox:1
        command: [sleep, "9999"]
        volumeMounts: [{name: data, mountPath: /v/data}, {name: till, mountPath: /v/till}, {name: small, mountPath: /v/small}]
  volumeClaimTemplates: [$(claim data local-path), $(claim till kept), $(claim small limited)]
YAML
wait_for 180 in_db shop 'cd /v; mkdir -p data/conf; echo one >data/conf/a; head -c 3000000 /dev/urandom >data/rows
    chown 70 data/rows; ln -sf rows data/link; echo 5 >till/sum; echo 6 >small/sum'
original=$(wait_for 60 contents shop >/dev/null && contents shop)
back_up
wait_for 60 in_db shop 'echo two >/v/data/conf/a'
back_up

echo "one file, from the copy that the list names"
katena backup list
katena backup list pvc/data-db-0 -n shop --file conf | tee listed
check_contains "$(cat listed)" conf/a
earlier=$(katena backup list pvc/data-db-0 -n shop -o json | jq -r '.copies[1]')
file=(pvc/data-db-0 -n shop --at "$earlier" --file conf/a)
check_fails "conf/a exists" restore "${file[@]}"
restore "${file[@]}" --overwrite
restore "${file[@]}" --to-claim small-db-0 --as b
wait_equal 60 "one two one" in_db shop 'cd /v; cat data/conf/a* small/b | xargs; rm data/conf/a.* small/b'
mkdir out
restore "${file[@]}" --to-dir out --backup "$TEST_DIR/disk2" --backup-key "$key"
check_equal "$(cat out/conf/a)" one
check_fails "never overwritten" restore pvc/data-db-0 -n shop --overwrite

echo "a copy of the namespace"
restore -n shop --at "$earlier" --as copy
wait_equal 180 "$original" contents copy
check_fails "No space left" in_db copy 'dd if=/dev/zero of=/v/small/much bs=1M count=20'
check_equal "$(cat "$(net_dir 2)/storage/copy/small-db-0/sum")" 6
nk 1 -n copy wait --for='jsonpath={.status.conditions[?(@.type=="Kept")].reason}=NoEligibleNode' pvc/till-db-0 --timeout=400s # copied, but pinned

echo "a deleted namespace: the restore fails halfway, and is repeated after a crash has left half a volume"
back_up
nk 1 delete namespace shop
find disk2/node2/chunks -type f -size +200k | while read -r chunk; do mv "$chunk" "$chunk.away"; done
check_fails "repeat the command" restore -n shop
check_no_output nk 1 -n shop get statefulsets -o name
find disk2 -name '*.away' | while read -r chunk; do mv "$chunk" "${chunk%.away}"; done
net_end 2 KILL
unfinished=$(net_dir 2)/storage/$(nk 1 -n shop get pvc data-db-0 -o 'jsonpath={.spec.volumeName}_{.metadata.uid}')
mkdir "$unfinished"
touch "$unfinished.restoring" "$unfinished/half"
check_fails "node2" restore -n shop
start 2
wait_equal 120 2 net_acting 1
back_up
check_contains "$(restore -n shop)" "the time of the interrupted restore"
wait_equal 180 "$original" contents shop
check_output_lacks katena.io/restoring nk 1 get namespace shop -o yaml

echo "no empty volume takes the place of one without a copy, and a retained one is bound again"
excluded=$(volume_of copy data-db-0)
back_up
copied=$(date -u +%FT%T.%6NZ)
nk 1 patch pv "$excluded" -p '{"metadata": {"annotations": {"katena.io/backup": "false"}}, "spec": {"persistentVolumeReclaimPolicy": "Retain"}}'
back_up
check_fails "backups do not include this volume" restore sts/db -n copy --as other
restore sts/db -n copy --as other --to-namespace third --allow-missing-data
wait_equal 60 "Pending Bound" nk 1 -n third get pvc data-other-0 till-other-0 -o 'jsonpath={.items[*].status.phase}'
wait_equal 60 other nk 1 -n third get pvc till-other-0 -o 'jsonpath={.metadata.ownerReferences[*].name}'
wait_contains 60 Unschedulable nk 1 -n third get pod other-0 -o yaml
nk 1 -n copy delete sts/db
wait_equal 120 "" nk 1 -n copy get pvc -o name
check_contains "$(restore sts/db -n copy --at "$copied" --dry-run)" "the retained volume $excluded still exists"
restore sts/db -n copy
wait_equal 180 one in_db copy 'cat /v/data/conf/a'
check_equal "$(volume_of copy data-db-0)" "$excluded"

echo "the volume of a lost node, by the command that the dashboard offers"
net_end 2 KILL
mv disk2/node2 disk1/
command=$(HOME=$TEST_DIR /usr/bin/python3 -B "$ROOT/e2e/browser/page_backups.py" "$(katena ui)")
read -ra words <<<"$command"
check_contains "$(restore "${words[@]:2}")" "on node node1 instead of node2"
check_equal "$(cat "$(path_of shop data-db-0-restored)/conf/a")" one
