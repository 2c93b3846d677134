# A kept volume through partitions. Under Safe a dead switch doubles nothing. Under Available the replica with more changes
# stays, with its container, whichever branch prevails. A drain moves it with all its data, and deleting it leaves nothing.
#
# Tier: long
# Areas: volumes, partitions
. "$ROOT/e2e/lib/kept.sh"
kept_begin 3 "$ROOT/build/images/busybox.tar"
TOLERATED=5 kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 runs_on 1
a=$(runs_on 1)
b=$((a % 3 + 1))
c=$((b % 3 + 1))
lost() { [ "$(nk "$1" get node "node$2" -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}')" = Unknown ]; }
replicas() { find "$TEST_DIR"/node[123]/storage -maxdepth 1 -name 'pvc-*' -type d,l 2>/dev/null | wc -l; }
# stays CONTAINER ROWS RETAINED: after the heal.
stays() {
    net_heal
    wait_equal 180 "$3" retained_count 1
    wait_equal 120 1 replicas
    wait_equal 120 "$1" db_container 1
    wait_equal 60 "$2" in_db 1 "wc -l </data/orders"
    wait_for 120 copied 1 2 0
}
wait_for 60 copied "$b" 2 0

echo "a dead switch under Safe"
container=$(db_container "$a")
net_cut
wait_for 60 lost "$b" "$a"
wait_for 60 lost "$c" "$a"
sleep 10 # past the toleration and failoverAfter
check_equal "$(replicas)" 1
in_db "$a" "seq 10 >/data/orders"
before=$(newest_copy "$a")
stays "$container" 10 0
wait_for 120 copied "$b" 2 "$before"

echo "the holder is alone, and the majority's twin writes less"
net_cut "$b $c"
wait_for 120 runs_elsewhere "$b" "$a"
in_db "$a" "seq 100 >/data/orders"
in_db "$b" "echo 1 >/data/pid"
stays "$container" 100 1

echo "swapping twice changes nothing"
volume "$c" swap data-db-0
wait_equal 120 "10 1" in_db 1 "echo \$(wc -l </data/orders) \$(cat /data/pid)"
before=$(newest_copy "$a")
volume "$b" swap data-db-0
wait_equal 120 "100 orders" in_db 1 "echo \$(wc -l </data/orders) \$(ls /data)"
wait_for 120 copied "$b" 2 "$before"

echo "Available: a twin that is alone writes more"
nk 1 label namespace default katena.io/partition-policy=Available
"$KATENA" wait --data-dir "$(net_dir 1)" namespace/default
net_cut "$a $c"
wait_equal 120 "$b" runs_on "$b"
in_db "$a" "echo few >/data/word"
in_db "$b" "seq 200 >/data/orders"
stays "$(db_container "$b")" 200 2
check_equal "$(cat "$(net_dir "$a")"/storage/left-*/word)" few

echo "three sides, and the node that wins is killed in the heal"
net_cut
wait_equal 120 "$a" runs_on "$a"
wait_equal 120 "$c" runs_on "$c"
in_db "$a" "seq 300 >/data/orders"
in_db "$b" "seq 210 >/data/orders"
in_db "$c" "seq 220 >/data/orders"
net_heal
wait_equal 60 3 net_acting "$a"
net_end "$a" KILL
net_node_start "$a"
wait_equal 180 4 retained_count 1
wait_equal 120 300 in_db 1 "wc -l </data/orders"

echo "a drain"
from=$(runs_on 1)
nk 1 annotate pv -l '!katena.io/left-by' --overwrite kept.katena.io/every=1h
directory=$(nk 1 get pv -l '!katena.io/left-by' -o 'jsonpath={..local.path}')
in_db 1 "echo last >/data/word"
nk 1 drain "node$from"
wait_for 120 runs_elsewhere 1 "$from"
check_equal "$(in_db 1 "cat /data/word")" last
wait_for 30 told 1 "VolumeMoved.*with all its data"
wait_for 60 test ! -e "$directory.kept"
check_equal "$(retained_count 1)" 4

nk 1 delete statefulset,pvc --all
wait_equal 120 "" nk 1 get pv -o name
check_equal "$(volume 1 trash purge --all -o json | jq -r '.items[].claim')" data-db-0 # and nothing that was retained
wait_equal 120 "" find "$TEST_DIR"/node[123] -maxdepth 2 '(' -path '*/storage/*' -o -path '*/blobs/*' -o -path '*/mounted-volumes/*' ')'
wait_equal 60 0 retention_conflicts 1
