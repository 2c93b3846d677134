# One of two servers returns over a slow link. The other one serves programs all along, as the majority by the witness. The
# one that is catching up does not become that majority when it is left alone.
#
# Tier: long
# Areas: partitions, consensus
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 2
net_far 2 1 400
for i in 1 2; do net_node_start "$i"; done
wait_equal 120 2 net_acting 1
nk 1 create rolebinding operator --clusterrole edit --user operator
"$KATENA" kubeconfig --user operator --group katena:programs --data-dir "$(net_dir 1)" >program.kubeconfig
program() { in_net 1 "$KUBECTL" --kubeconfig program.kubeconfig "$@"; }
head_of() { nk "$1" get --raw /katena/v1/status | jq .head; }
has_got_past() { [ "$(head_of 2)" -gt "$1" ]; }
program create configmap before
wait_equal 60 10.99.0.254 eval "'$KATENA' partition status --data-dir '$(net_dir 1)' -o json | jq -r .witnessAddress"

left=$(head_of 2)
net_end 2 TERM
wait_equal 60 witness net_side 1
for i in $(seq 200); do
    echo "{kind: ConfigMap, apiVersion: v1, metadata: {name: c$i}, data: {v: '$(head -c 15000 /dev/urandom | base64 -w0)'}}"
    echo ---
done | program create -f - >/dev/null
missed=$(head_of 1)

echo "programs are served while the other server catches up"
net_spawn 2
wait_equal 120 2 net_acting 1
for i in $(seq 10); do
    program create configmap "during$i"
    program get configmap "during$i"
done
check_equal "$(net_side 1)" witness
wait_for 120 has_got_past "$left"

echo "a server that has not caught up does not become the majority"
net_end 1 KILL
wait_for 60 grep "so the witness does not count" "$TEST_DIR/node2.log"
[ "$(head_of 2)" -lt "$missed" ] || fail "node 2 has caught up too early for this test"
check_equal "$(net_side 2)" minority

echo "nor after a restart"
warnings() { grep -c "so the witness does not count" "$TEST_DIR/node2.log"; }
net_end 2 KILL
: >"$TEST_DIR/node2.log"
net_spawn 2
wait_equal 120 1 warnings
check_equal "$(net_side 2)" minority

net_node_start 1
wait_equal 300 majority net_side 2
wait_equal 60 majority net_side 1
wait_for 60 program create configmap after
nk 2 get configmaps during{1..10} c200 after
