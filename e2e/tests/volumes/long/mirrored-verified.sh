# A replica that has restarted is compared with the other. Until then a drain waits, and a failover retains the other
# replica. A takeover that cannot mount returns the volume. DRBD is a stand-in here: see drbd_stand_in.py.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
stand_in_begin 3
ASKED=$((6 - active - passive))
drbd() { in_net "$1" bin/drbd-test "$2"; }
retained_on() { find "$(net_dir "$1")/storage" -name '*.retained'; }
# The secondary restarts, and its verification does not end.
restart_secondary() {
    drbd "$passive" slow
    host_dies "$passive"
    wait_equal 60 Degraded mirrored reason
    net_node_start "$passive"
    wait_equal 120 Verifying mirrored reason
}
in_db "$ASKED" "echo one >/data/rows; sync /data/rows"

echo "a drain waits until a replica that differs has been resynchronized and verified"
restart_secondary
check_fails "until its claim data-db-0 can move" nk "$ASKED" drain "node$active" --ignore-daemonsets --timeout 2s
check_equal "$(runs_on "$ASKED")" "$active"
drbd "$passive" differ
nk "$ASKED" drain "node$active" --ignore-daemonsets --timeout 120s
told "$ASKED" ReplicaDiffers
wait_equal 120 "$passive" runs_on "$ASKED"
nk "$ASKED" uncordon "node$active"
stand_in_settle
check_no_output retained_on "$passive"

echo "a takeover that cannot mount returns the volume, and the next has a new replica"
drbd "$passive" damage
nk "$ASKED" drain "node$active" --ignore-daemonsets
wait_equal 120 "$passive" runs_on "$ASKED"
check_equal "$(in_db "$ASKED" "cat /data/rows")" one
rm "$(retained_on "$passive")"
nk "$ASKED" uncordon "node$active"
stand_in_settle

echo "a failover to a replica that is not verified retains the other"
restart_secondary
in_db "$ASKED" "echo only-on-the-primary >>/data/rows; sync /data/rows"
host_dies "$active"
wait_equal 120 "$passive" runs_on "$ASKED"
drbd "$passive" fast
net_node_start "$active"
wait_equal 120 ImageRetained mirrored reason
grep -qa only-on-the-primary "$(retained_on "$active")"

echo "a secondary that differs from an unverified primary is retained, also beside an older image"
wait_for 120 record '.inSync'
active=$(primary) passive=$(secondary)
drbd "$passive" slow
for i in "$active" "$passive"; do host_dies "$i"; done
for i in "$active" "$passive"; do net_node_start "$i"; done
wait_equal 180 "$active" runs_on "$ASKED"
wait_equal 120 Verifying mirrored reason
drbd "$passive" differ
drbd "$passive" fast
retained_count() { retained_on "$1" | wc -l; }
wait_equal 120 2 retained_count "$passive"
retained_on "$passive" | xargs rm
stand_in_settle

echo "a former primary retains its replica although it has been replaced meanwhile"
restart_secondary
in_db "$ASKED" "echo only-on-the-replaced >>/data/rows; sync /data/rows"
host_dies "$active"
wait_equal 120 "$passive" runs_on "$ASKED"
drbd "$passive" fast
nk "$ASKED" delete node "node$active"
wait_equal 120 "$ASKED" secondary
wait_for 120 is_in_sync
net_node_start "$active"
wait_equal 120 1 retained_count "$active"
grep -qa only-on-the-replaced "$(retained_on "$active")"
