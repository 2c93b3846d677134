# Pods on metered nodes: replicas keep the bandwidth limit, fencing is neither early nor late, and a node that is cut off
# without knowing it fires no CronJob.
#
# Tier: long
# Areas: consensus, pods
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/metered.sh"
NET_OPTIONS=(--node-label katena.io/metered=true)
kept_begin 3 "$ROOT/build/images/busybox.tar"
wait_for 120 nk 1 annotate --overwrite node node1 node2 node3 katena.io/bandwidth-limit=800k
nk 1 label namespace default katena.io/partition-policy=Strict
kept_set katena.local/busybox:1 0 'exec sleep 86399'
wait_for 180 runs_on 1
holder=$(runs_on 1)
others=$(seq 3 | grep -v "$holder" | xargs)
container=$(db_container 1)

has_sent() { nk "$holder" get --raw /metrics | awk '/^katena_peer_transfer_bytes.*"sent"/ {sum += $2} END {exit sum < 2000000}'; }
begin=$SECONDS
in_db 1 'head -c 2000000 /dev/urandom >/data/file'
measure "$holder" "replicating 2 MB at 800 kbit/s" wait_for 180 has_sent
[ $((SECONDS - begin)) -ge 19 ] || fail "the replica was sent too fast"

sleep 25 # the last contact is now older than the new toleration
nk "$holder" patch pod db-0 --type json -p '[{"op": "replace", "path": "/spec/tolerations/0/tolerationSeconds", "value": 15}]'
sleep 40 # idle for longer than the toleration
check_equal "$(db_container 1)" "$container"
is_running() { pgrep -fx 'sleep 86399'; }
is_fenced() { ! is_running; }
is_running
net_cut "$others" "$holder"
cut=$SECONDS
# The majority waits for the toleration, the grace period of 1 s and more than the watchdog's 5 s.
measure "$holder" "fencing" wait_for 21 is_fenced
[ $((SECONDS - cut)) -ge 10 ] || fail "the pod was stopped too early"
check_equal "$(nk "${others%% *}" get pod db-0 -o 'jsonpath={.spec.nodeName}')" "node$holder"
net_heal
for i in 1 2 3; do wait_equal 120 3 net_acting "$i"; done
nk 1 delete statefulset db --cascade=foreground
nk 1 delete pvc data-db-0

echo "no side is the majority when the CronJob is due"
nk 1 create namespace cron
due=$((($(date +%s) + 100) / 60 * 60))
nk 1 -n cron create cronjob once --image katena.local/busybox:1 --schedule "$(date -d "@$due" '+%-M') * * * *" -- true
sleep $((due - 10 - $(date +%s)))
net_cut 1 2 3
sleep 30
for i in 1 2 3; do check_no_output nk "$i" -n cron get jobs -o name; done
net_heal
wait_contains 180 once- nk 1 -n cron get jobs -o name
