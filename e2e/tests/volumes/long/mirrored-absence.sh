# With stock timers, a secondary that stays away is replaced, and deletes its replica when it returns. DRBD is a stand-in
# here: see drbd_stand_in.py.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
stand_in_begin 3
replicas_on() { find "$(net_dir "$1")/storage" -name '*.replica' -o -name '*.retained' | wc -l; }
ASKED=$active away=$passive began=$SECONDS
host_dies "$away"
wait_equal 700 $((6 - active - away)) secondary
[ $((SECONDS - began)) -ge 600 ] || fail "it was replaced after $((SECONDS - began)) s"
stand_in_settle
net_node_start "$away"
wait_equal 60 0 replicas_on "$away"
