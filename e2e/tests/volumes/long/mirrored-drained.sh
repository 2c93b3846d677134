# A mirrored volume moves to a third node when both of its nodes are drained, and its data is on two nodes throughout.
# DRBD is a stand-in here: see drbd_stand_in.py.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
stand_in_begin 3
in_db 1 "echo one >/data/rows; sync /data/rows"
has_replica() { test -e "$(net_dir "$1")/storage/.images/$(record .id).replica"; }

echo "both nodes are drained"
third=$((6 - active - passive)) replaced=$passive
has_replica "$replaced"
nk 1 drain "node$passive" "node$active" --timeout 120s
wait_equal 120 $third runs_on 1
check_equal "$(in_db 1 "cat /data/rows")" one
stand_in_settle
wait_for 60 eval "! has_replica $replaced"
nk 1 uncordon node1 node2 node3

echo "the primary dies before the new secondary is in sync"
third=$replaced replaced=$passive ASKED=$passive
in_net "$third" bin/drbd-test cut
nk 1 drain "node$passive" "node$active" --timeout 120s
wait_equal 60 Inconsistent record ".replicas.node$third.state"
host_dies "$active"
wait_equal 120 PrimaryLost mirrored reason
check_contains "$(volume "$ASKED" promote data-db-0)" "continues with the replica on node node$replaced"
nk "$ASKED" uncordon "node$replaced"
wait_equal 120 "$replaced" runs_on "$ASKED"
check_equal "$(in_db "$ASKED" "cat /data/rows")" one
