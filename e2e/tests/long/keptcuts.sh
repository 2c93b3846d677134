# Both sides of a cut write to a kept volume: that of the side that prevails stays, and the other's becomes a claim. A drain
# moves it with all its data, and deleting it leaves nothing.
. "$ROOT/e2e/kept.sh"
kept_begin 3 "$ROOT/build/images/busybox.tar"
kept_set katena.local/busybox:1 0 "exec sleep 3000"
wait_for 120 runs_on 1
a=$(runs_on 1)
b=$((a % 3 + 1))
c=$((b % 3 + 1))
wait_for 60 copied "$b" 2 0
lost() { [ "$(nk "$1" get node "node$2" -o 'jsonpath={.status.conditions[?(@.type=="Ready")].status}')" = Unknown ]; }
# evict I NODE: node I has the pod of a node that it cannot reach evicted, as time would.
evict() {
    wait_for 60 lost "$1" "$2"
    nk "$1" patch pod db-0 --type json -p '[{"op": "replace", "path": "/spec/tolerations/0/tolerationSeconds", "value": 0}]'
}

echo "a node with a copy is alone, and goes on; the holder has written nothing into the chain"
net_cut "$a $c" "$b"
evict "$b" "$a"
wait_equal 120 "$b" runs_on "$b"
in_db "$b" "echo alone >/data/word"
net_heal
wait_equal 120 alone left_file "$a" "$b" word
wait_equal 120 "$a" runs_on "$b"
check_equal "$(in_db "$a" "ls /data")" ""

echo "the holder is alone"
net_cut "$b $c" "$a"
evict "$b" "$a"
wait_for 120 runs_elsewhere "$b" "$a"
in_db "$a" "echo few >/data/word"
in_db "$b" "echo many >/data/word"
net_heal
wait_equal 120 few left_file "$b" "$a" word
wait_equal 60 many in_db "$a" "cat /data/word"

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
check_equal "$(nk 1 get pv -l katena.io/left-by -o name | wc -l)" 2

nk 1 delete statefulset,pvc --all
wait_equal 120 "" find "$TEST_DIR"/node[123] -maxdepth 2 '(' -path '*/storage/*' -o -path '*/blobs/*' ')'
