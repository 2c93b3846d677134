# With stock timers, a secondary that stays away is replaced, and deletes its replica when it returns. A primary that has
# lost its replica continues with restored files once no other can come. DRBD is a stand-in here: see drbd_stand_in.py.
. "$ROOT/e2e/kept.sh"
. "$ROOT/e2e/mirrored.sh"
stand_in_begin 3
replicas_on() { find "$(net_dir "$1")/storage" -name '*.replica' -o -name '*.retained' | wc -l; }
ASKED=$active away=$passive began=$SECONDS
host_dies "$away"
wait_equal 700 $((6 - active - away)) secondary
[ $((SECONDS - began)) -ge 600 ] || fail "it was replaced after $((SECONDS - began)) s"
stand_in_settle
net_node_start "$away"
wait_equal 60 0 replicas_on "$away"

echo "both replicas are lost, and the primary's files are restored"
ASKED=$away path=$(nk "$away" get pv -o 'jsonpath={..local.path}')
host_dies "$passive"
host_dies "$active"
rm -rf "$(net_dir "$active")/storage"
mkdir -p "$path"
echo restored >"$path/rows"
net_node_start "$active"
wait_contains 120 "node node$passive has to take over" mirrored message
wait_for 120 "$KATENA" node remove "node$passive" --allow-data-loss --data-dir "$(net_dir "$away")"
stand_in_settle
wait_equal 60 restored in_db $ASKED "cat /data/rows"
