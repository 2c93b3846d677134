# Half an hour with stock settings: three nodes, a volume of the class `kept`, backup and alerts. The volume is idle for
# longer than its period and its deadline, is written, is idle again, and loses its node. Shortened timers hide what only
# fails after a pause, so time has to pass here.
#
# Tier: release
# Areas: volumes, backup
# Tools: smtp
. "$ROOT/e2e/lib/kept.sh"
NET_OPTIONS=()
trap 'net_finish; kill $(jobs -p)' EXIT
PERIOD=300 # of the class
SLACK=120  # for a busy machine

net_begin 3
/usr/bin/python3 "$ROOT/e2e/fakes/receiver.py" 19080 19025 10.99.0.254 &
mkdir backup
touch posts
export KATENA_CONFIG=$TEST_DIR/config.yaml
cat >config.yaml <<EOF
backup: $TEST_DIR/backup
backup-key: "$("$KATENA" backup key)"
alerts: ["http://10.99.0.254:19080/"]
EOF
for i in 1 2 3; do
    mkdir -p "$(net_dir "$i")/images"
    ln -s "$ROOT/build/images/busybox.tar" "$(net_dir "$i")/images/"
    net_node_start "$i"
done
wait_equal 120 3 net_acting 1

# While its container has the file /tmp/open, the pod appends a record a second: its number and its time.
nk 1 create -f - <<'EOF'
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
      - name: db
        image: katena.local/busybox:1
        command:
        - sh
        - -c
        - 'while sleep 1; do [ ! -e /tmp/open ] || echo $((n += 1)) $(date +%s) >>/data/records; done'
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: kept, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
EOF
wait_for 180 runs_on 1
old=$(runs_on 1)
other=$((old % 3 + 1))

kept_since() { nk "$other" get pvc data-db-0 -o json | jq -er '.status.conditions[] | select(.type == "Kept" and .status == "True") | .lastTransitionTime'; }
alerts() { jq -r '.alerts[] | .status + " " + .reason' posts | sort -u; }
records() { nk "$1" get pv -o 'jsonpath={..local.path}/records'; }
# Both replicas were made after the file $1 was last changed.
replicated() {
    nk "$other" get pv -o json | jq -e --argjson since "$(stat -c %Y "$1")" \
        '[.items[0].metadata.annotations["katena.io/copies"] | fromjson | .on[].time | select(fromdate >= $since)] | length == 2'
}
# slowly COMMAND...: waits for it for one period.
slowly() {
    local deadline=$((SECONDS + PERIOD + SLACK))
    until "$@" >/dev/null || [ $SECONDS -ge $deadline ]; do sleep 5; done
    wait_for 1 "$@"
}
# idle SECONDS: the volume stays Kept, and no replica is written.
idle() {
    local before
    before=$(copies "$other")
    touch idle-since
    sleep "$1"
    check_equal "$(copies "$other") $(kept_since)" "$before $since"
    check_no_output find node?/blobs -ignore_readdir_race -type f -path '*volume-*' -newer idle-since
}

echo "the first replicas, then two periods without a write"
wait_for 120 copied "$other" 2 0
wait_for 60 kept_since
since=$(kept_since)
idle $((2 * PERIOD + 30))

echo "a minute of writes is replicated"
in_db "$other" "touch /tmp/open; sleep 60; rm /tmp/open; sleep 2"
first=$(wc -l <"$(records "$other")")
slowly replicated "$(records "$other")"
idle $((PERIOD + 30))

echo "writes go on until the node is lost"
in_db "$other" "touch /tmp/open; sleep 5"
touch writing
slowly replicated writing
"$KATENA" backup verify --node-name "node$old" | tee backup.txt
check_contains "$(cat backup.txt)" "volumes 1,"
check_equal "$(alerts) $(kept_since)" " $since"
check_output_lacks " is overdue" cat node?.log
sleep 20
written=$(wc -l <"$(records "$other")")
lost_at=$(date +%s)
net_end "$old" KILL

slowly runs_elsewhere "$other" "$old"
in_db "$other" "cat /data/records" >restored
read -r count last_at < <(tail -1 restored)
echo "$count of $written records; the last is $((lost_at - last_at)) s older than the loss"
check_equal "$(cut -d' ' -f1 restored)" "$(seq "$count")"
[ "$count" -gt "$first" ] || fail "the $first records of the first minute are all that is there"
[ $((lost_at - last_at)) -le $((PERIOD + SLACK)) ] || fail "more than a period is missing"
check_contains "$(alerts)" "firing NodeAway"
wait_for 120 kept_since
