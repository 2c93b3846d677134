# A link that is marked as metered falls silent and compresses, and a write does not wait for its long timeout.
#
# Tier: full
# Areas: consensus
# Variants: tsan
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/metered.sh"
trap net_finish EXIT
net_begin 2
check_fails 'katena.io/metered as true, zone or false' "$KATENA" server --data-dir unused --node-label katena.io/metered=yes
net_node_start 1
net_node_start 2 --node-label katena.io/metered=true
wait_equal 60 2 net_acting 1
check_equal "$(peer_metric 1 metered 2)" 1
check_contains "$("$KATENA" node list --data-dir "$(net_dir 1)" 2>&1)" "up to 90 s: node2"

echo "the Node overrides the option"
make_node 2
wait_equal 30 0 peer_metric 1 metered 2
check_fails 'metadata.labels[katena.io/metered]' nk 1 label node node2 katena.io/metered=yes
check_fails 'at least 16k' nk 1 annotate node node2 katena.io/bandwidth-limit=1MB
nk 1 annotate node node2 katena.io/metered-peers=node1
wait_equal 30 1 peer_metric 1 metered 2

seq -f 'line %g of a text' 10000 >text
before=$(peer_metric 1 sent_bytes 2)
nk 1 create configmap text --from-file=text
wait_equal 30 "$(cat text)" nk 2 get configmap text -o 'jsonpath={.data.text}'
sent=$(($(peer_metric 1 sent_bytes 2) - before))
[ "$sent" -lt 100000 ] || fail "$(wc -c <text) bytes of text took $sent"

echo "a program's requests are confirmed across the link"
nk 1 create rolebinding program --clusterrole edit --serviceaccount default:default
program() { nk "$1" --as system:serviceaccount:default:default "${@:2}"; }
wait_for 60 program 2 get configmap text
for i in 1 2; do
    program "$i" create configmap "by$i"
    program $((3 - i)) get configmap "by$i"
done

wait_for 60 is_idle 1 2
check_equal "$(net_acting 1)" 2
net_cut 1 2
check_fails ServiceUnavailable program 2 get configmap text
nk 1 --request-timeout 40s create configmap alone
wait_equal 10 1 net_acting 1
net_heal
wait_for 60 nk 2 get configmap alone
