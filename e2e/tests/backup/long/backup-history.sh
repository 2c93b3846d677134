# Changes that the chain has pruned are read from the backup: on their node, on one that joined later, and offline.
#
# Tier: long
# Areas: backup, history
trap members_finish EXIT

mkdir disk
export KATENA_CONFIG=$TEST_DIR/config.yaml
printf 'backup: %s/disk\nbackup-key: "%s"\n' "$TEST_DIR" "$("$KATENA" backup key)" >"$KATENA_CONFIG"
changes() { mkatena "$1" chain log cm/prices --oneline; }
check_changes() { check_equal "$(changes "$1" | grep -o 'system:admin create\|data.tea.*' | xargs)" "$2"; }
pruned() { mk 1 annotate namespace default --overwrite "tick=$RANDOM" && ! mkatena 1 chain prove "$id" >/dev/null; }

echo "a new backup also gets the changes that the chain already has"
KATENA_CONFIG=/dev/null member_start 1
mk 1 create configmap prices --from-literal=tea=1
member_end 1 TERM
member_start 1
mk 1 patch configmap prices -p '{"data": {"tea": "2"}}'
head -c 700000 /dev/zero | tr '\0' x >filler # only full segments of the log are pruned
for i in 1 2 3; do mk 1 create configmap "filler-$i" --from-file=filler; done
wait_for 60 mkatena 1 backup now
id=$(changes 1 | awk 'NR == 1 {print $1}')
mkatena 1 chain prove "$id" >/dev/null
member_end 1 TERM
member_start 1 --retention 1s
wait_for 120 pruned
all="data.tea: 1 -> 2 system:admin create"
check_changes 1 "$all"
check_contains "$(changes 1)" "the oldest changes are from the backup"
check_contains "$(mkatena 1 chain show "$id")" '"tea": "2"'

member_join 2 1
wait_for 60 mkatena 2 backup now
check_changes 2 "$all"
member_end 2 TERM
check_changes 2 "$all"
check_contains "$(mkatena 2 backup list -n default)" configmaps/prices

echo "without its disk, the log says why it is shorter"
mv disk away
check_contains "$(changes 1)" "the backup, which cannot be read"
