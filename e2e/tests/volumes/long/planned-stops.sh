# A poweroff, a drain and a removal lose no write of a replicated volume, and back it up. A node that was dead during a failover
# does not take the volume back.
#
# Tier: long
# Areas: volumes
. "$ROOT/e2e/lib/kept.sh"
mkdir backup
NET_OPTIONS=(--node-monitor-grace-period 5s --backup "$TEST_DIR/backup" --backup-key none)
kept_begin 3 "$ROOT/build/images/busybox.tar"
TOLERATED=5 kept_set katena.local/busybox:1 0 "trap 'echo closed >>/data/log; exit' TERM; sleep 3000 & wait"
wait_for 120 runs_on 1
wait_for 60 copied 1 2 0
nk 1 annotate pv --all --overwrite kept.katena.io/every=1h
holder() { nk "$1" get pv -l '!katena.io/left-by' -o 'jsonpath={.items[0].spec.nodeAffinity..values[0]}' | tr -dc 0-9; }
is_copied() { nk "$1" get pvc data-db-0 -o json | jq -e --arg on "On node node$(holder "$1"), copied" 'any(.status.conditions[]; .status == "True" and (.message | startswith($on)))'; }
backed_up() { # NODE FILE: what the newest backup has in it
    local dir
    dir=$(mktemp -d "$TEST_DIR/restored.XXXX")
    in_net "$1" "$KATENA" restore pvc/data-db-0 -n default --file "$2" --to-dir "$dir" --yes --data-dir "$(net_dir "$1")" \
        --backup "$TEST_DIR/backup" --backup-key none >"$dir.log" && xargs <"$dir/$2"
}

echo "a poweroff"
a=$(runs_on 1)
b=$((a % 3 + 1))
in_db "$a" "echo written >/data/log"
kill -PWR "$(net_pid "$a")"
wait_for 100 eval "! net_alive $a"
check_contains "$(cat "node$a.log")" "the volume of default/data-db-0 has its final backup"
wait_for 120 runs_elsewhere "$b" "$a"
check_equal "$(in_db "$b" "cat /data/log" | xargs)" "written closed"
check_equal "$(backed_up "$b" log)" "written closed"
net_node_start "$a"
wait_equal 120 3 net_acting "$b"
wait_for 120 is_copied "$b"

echo "a power cut, and a boot without the other nodes"
a=$(runs_on "$b")
b=$((a % 3 + 1))
c=$((b % 3 + 1))
in_db "$a" "seq 10000 >/data/uncopied"
net_cut "$b $c"
net_end "$a" KILL
in_net "$a" "$KATENA" server --cleanup --data-dir "$(net_dir "$a")"
wait_for 120 runs_elsewhere "$b" "$a"
in_db "$b" "echo order >/data/orders"
container=$(db_container "$b")
net_node_start "$a"
wait_equal 120 WaitingForMajority nk "$a" get pod db-0 -o 'jsonpath={..state.waiting.reason}'
net_heal
wait_for 120 left_file "$b" "$a" uncopied
check_equal "$(db_container "$b")" "$container"
check_equal "$(in_db "$b" "cat /data/orders")" order
wait_for 30 told "$b" "ReplicaChosen.*No pod was seen on that of node node$a"

echo "a drain of a volume without a pod"
a=$(runs_on "$b")
b=$((a % 3 + 1))
remove() { in_net "$b" "$KATENA" node remove --data-dir "$(net_dir "$b")" "node$a"; }
wait_for 120 is_copied "$b"
wait_contains 60 "has not been handed over" eval '! remove 2>&1'
in_db "$a" "echo last >/data/word"
nk "$b" scale statefulset db --replicas 0
nk "$b" wait --for=delete pod/db-0 --timeout 60s
nk "$b" drain "node$a" --ignore-daemonsets
remove
wait_for 60 eval "[ \$(holder $b) != $a ]"
wait_equal 120 last backed_up "$b" word
nk "$b" scale statefulset db --replicas 1
wait_equal 120 last in_db "$b" "cat /data/word"
