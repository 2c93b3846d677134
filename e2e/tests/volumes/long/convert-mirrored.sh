# A claim is converted to and from the class mirrored, and a mirrored volume comes back from the trash and is swapped with one on
# another node. DRBD is a stand-in here: see drbd_stand_in.py.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
stand_in_begin 2
rows() { in_db 1 "xargs </data/rows"; }
add_row() { in_db 1 "echo $1 >>/data/rows"; }
in_trash() { volume 1 trash list -o json | jq -e ".items[] | select(.volume == \"$1\")"; }
volume_node() { nk 1 get pv "$(volume_name)" -o 'jsonpath={..values[0]}'; }
add_row one

echo "to the same class"
first=$(volume_name)
volume 1 convert data-db-0 --class mirrored
wait_equal 120 one rows
wait_for 120 in_trash "$first"
stand_in_settle
add_row two

echo "to a directory"
second=$(volume_name)
volume 1 convert data-db-0 --class local-path
wait_equal 120 "one two" rows
wait_equal 60 "" mirrored reason
wait_for 120 in_trash "$second"

echo "an empty claim on the other node gets a mirrored volume from the trash"
nk 1 cordon "node$active"
nk 1 delete pvc/data-db-0 pod/db-0 --wait=false
wait_equal 120 "node$passive" volume_node
wait_equal 120 "$passive" runs_on 1
nk 1 uncordon "node$active"
volume 1 trash restore "$first" --as data-db-0
check_contains "$(nk 1 get pvc -o name)" data-db-0-restored-
restored=$(volume 1 trash restore "$second" -o json | jq -r .claim)
volume 1 swap "$restored"
wait_equal 120 "one two" rows
check_equal "$(volume_name)" "$second"
wait_equal 120 InSync mirrored reason
