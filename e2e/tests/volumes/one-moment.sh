# A pod writes each number to its log, and then to its data, which are on two claims. A backup and a failover have both as they
# were at one moment, although the claims' classes have different intervals, and only one is copy-on-write.
# A drain then moves both with their last writes.
#
# Tier: full
# Areas: volumes, backup
# Variants: agent, tsan
. "$ROOT/e2e/lib/kept.sh"
mkdir backup
backup=(--backup "$TEST_DIR/backup" --backup-key none)
NET_OPTIONS+=("${backup[@]}")
kept_begin 3 "$ROOT/build/images/busybox.tar"
nk 1 cordon node1
nk 1 create -f - <<EOF
{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: slow}, provisioner: katena.io/kept,
  volumeBindingMode: WaitForFirstConsumer, parameters: {every: 5s, failoverAfter: 1s, copyOnWrite: "true"}}
EOF
nk 1 create -f - <<'EOF'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 1
      hostNetwork: true
      containers:
      - name: db
        image: katena.local/busybox:1
        command: [sh, -c, 'test -e /log/rows && exec sleep 3000; while :; do echo >>/log/rows; echo >>/data/rows; usleep 10000; done']
        volumeMounts: [{name: data, mountPath: /data}, {name: log, mountPath: /log}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: quick, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
  - metadata: {name: log}
    spec: {storageClassName: slow, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
EOF
# one_moment LOG DATA: the numbers of rows.
one_moment() {
    echo "the log has $1 rows, and the data $2"
    [ "$2" -gt 0 ] || fail "the data is empty"
    [ "$1" = "$2" ] || [ "$1" = $(($2 + 1)) ] || violated "the volumes are of different moments"
}
wait_for 120 runs_on 1
old=$(runs_on 1)
wait_for 90 copied 1 4 2

echo "a backup"
server=$old
! net_is_agent "$old" || server=1
"$KATENA" backup now --data-dir "$(net_dir "$server")"
for claim in log data; do
    mkdir "$claim"
    "$KATENA" restore "pvc/$claim-db-0" --file rows --to-dir "$TEST_DIR/$claim" --data-dir "$(net_dir "$server")" "${backup[@]}" --yes
done
one_moment "$(wc -l <log/rows)" "$(wc -l <data/rows)"

echo "a failover"
net_end "$old" KILL
nk 1 delete pod db-0 --wait=false # as its toleration would in five minutes
wait_for 120 runs_elsewhere 1 "$old"
one_moment "$(in_db 1 "wc -l </log/rows")" "$(in_db 1 "wc -l </data/rows")"
nk 1 uncordon node1
wait_for 60 nk 1 wait --for=condition=Kept pvc --all

echo "a drain"
second=$(runs_on 1)
in_db 1 "echo last | tee /log/word >/data/word"
nk 1 drain "node$second" --force --timeout 120s
wait_for 120 runs_elsewhere 1 "$second"
check_equal "$(in_db 1 "cat /log/word /data/word" | xargs)" "last last"
