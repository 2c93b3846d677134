# What does not finish in time is shown and alerted: the check of a kept volume, and the delivery of alerts.
#
# Tier: long
# Areas: diagnosis, volumes, backup
# Tools: smtp
. "$ROOT/e2e/lib/kept.sh"
trap 'net_finish; kill $(jobs -p)' EXIT
kept_begin 2 "$ROOT/build/images/busybox.tar"
/usr/bin/python3 "$ROOT/e2e/fakes/receiver.py" 19080 19025 10.99.0.254 &
touch posts mails
kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 runs_on 1
nk 1 wait --for=condition=Kept pvc/data-db-0 --timeout=60s

# Node 1 sends first, by mail; node 2 has a URL. A mail about a slow restart would hold up the one that is checked.
options=(--alerts-after 2s --alerts-ignore NodeAway)
net_end 1 TERM
net_node_start 1 --alerts owner@shop.example --alerts-smtp smtp://10.99.0.254:19025 "${options[@]}"
net_end 2 TERM
net_node_start 2 --alerts http://10.99.0.254:19080/ "${options[@]}"
posted() { jq -r --arg reason "$1" '.alerts[] | select(.reason == $reason) | .status' posts | xargs; }
overdue() { nk "$1" get --raw /metrics | grep -E "^katena_task_overdue_seconds\{task=\"$2\"} [1-9]"; }

echo "no check of the volume can be made, and the mail server is slow to confirm the alert"
touch slow-mails
nk 1 annotate pv --all --overwrite kept.katena.io/every=never
wait_equal 120 "False CheckOverdue" nk 1 get pvc data-db-0 -o 'jsonpath={.status.conditions[0].status} {.status.conditions[0].reason}'
overdue "$(runs_on 1)" VolumeReplication
wait_for 60 grep "data-db-0 is not replicated" mails

echo "the other node alerts that the sender hangs"
nk 2 wait --for=condition=AlertDeliveryOnTime=false node/node1 --timeout=120s
overdue 1 AlertDelivery
wait_for 60 grep "AlertDelivery of receiver 1 is overdue" node1.log
wait_equal 180 firing posted TaskLate

echo "both recover, and no mail has come twice"
rm slow-mails
nk 2 wait --for=condition=AlertDeliveryOnTime node/node1 --timeout=120s
nk 1 annotate pv --all --overwrite kept.katena.io/every=2s
nk 1 wait --for=condition=Kept pvc/data-db-0 --timeout=60s
wait_for 60 grep "^Resolved: .*data-db-0 is not replicated" mails
check_equal "$(grep -c "^PersistentVolumeClaim default/data-db-0 is not replicated.*no check" mails)" 1
