# Both replicas of a mirrored volume are lost, and the primary's files are restored. The volume continues with them once the
# secondary cannot come back, and no pod uses them before they are mirrored. DRBD is a stand-in here: see drbd_stand_in.py.
#
# Tier: long
# Areas: volumes, backup
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
stand_in_begin 3
ASKED=$((6 - active - passive))
path=$(nk "$ASKED" get pv -o 'jsonpath={..local.path}')
host_dies "$passive"
host_dies "$active"
rm -rf "$(net_dir "$active")/storage"
mkdir -p "$path"
echo restored >"$path/rows"
net_node_start "$active"
wait_contains 120 "node node$passive has to take over" mirrored message
wait_for 120 "$KATENA" node remove "node$passive" --allow-data-loss --data-dir "$(net_dir "$ASKED")"
stand_in_settle
wait_equal 60 restored in_db "$ASKED" "cat /data/rows"
