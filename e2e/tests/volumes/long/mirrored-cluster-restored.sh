# All servers are lost with their disks. The primary is restored from its backup, and the secondary joins again without data. The
# volume continues with the backup, although its record says that the secondary is in sync, and is mirrored again. DRBD is a
# stand-in here: see drbd_stand_in.py.
#
# Tier: long
# Areas: volumes, backup
. "$ROOT/e2e/lib/kept.sh"
. "$ROOT/e2e/lib/mirrored.sh"
mkdir target
export KATENA_CONFIG=$TEST_DIR/config.yaml
printf 'backup: %s/target\nbackup-key: none\n' "$TEST_DIR" >"$KATENA_CONFIG"
stand_in_begin 3
first=$active second=$passive
on() { in_net "$1" bin/node "${@:2}" --data-dir "$(net_dir "$1")"; }
in_db 1 "echo saved >/data/rows"
for i in "$second" "$first"; do wait_for 120 on "$i" backup now; done
in_db 1 "echo later >/data/rows"
for i in 1 2 3; do
    host_dies $i
    rm -rf --one-file-system "$(net_dir $i)"
done

on "$first" restore --node-name "node$first"
on "$second" restore --data-only --node-name "node$second"
ASKED=$first
net_spawn "$first"
net_wait_ready "$first"
wait_contains 120 "node node$second has to take over" mirrored message
net_spawn "$second" --join "https://10.99.0.$first:6443" --token "$(on "$first" token create | tail -1)"
net_wait_ready "$second"
wait_equal 180 saved in_db "$ASKED" "cat /data/rows"
stand_in_settle
check_equal "$active $passive" "$first $second"
wait_for 120 on "$first" backup now
