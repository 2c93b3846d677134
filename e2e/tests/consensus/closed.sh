# A node that was admitted, but never comes, since its peers' port is closed: the others do not wait for it, and let it go.
#
# Tier: full
# Areas: consensus
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
net_node_start 1
phases() { net_nodes 1 | jq -r '[.items[] | "\(.name) \(.phase)"] | join(", ")'; }
final() { "$KATENA" wait "configmap/$1" --data-dir "$(net_dir 1)" --timeout 20s; }
join() {
    net_spawn "$1" --join https://10.99.0.1:6443 --token "$("$KATENA" token create --data-dir "$(net_dir 1)" | tail -1)"
}

nft add rule bridge $NET_SWITCH cut tcp dport 6444 drop
join 2
wait_equal 20 "node1 Acting, node2 Joining" phases
wait_for 20 grep -q 'waiting for node1' "$TEST_DIR/node2.log"
nk 1 create configmap alone
check_contains "$(final alone)" irreversible
check_equal "$(phases)" "node1 Acting, node2 Joining"

echo "another one waits until it is let go"
join 3
wait_for 40 grep -q 'only one membership change at a time' "$TEST_DIR/node3.log"
net_end 2 KILL
"$KATENA" node remove node2 --data-dir "$(net_dir 1)" --timeout 20s
wait_equal 30 "node1 Acting, node3 Joining" phases

echo "the port is opened"
wait_for 20 grep -q 'waiting for node1' "$TEST_DIR/node3.log"
net_heal
net_wait_ready 3
wait_equal 20 "node1 Acting, node3 Acting" phases
nk 3 create configmap together
check_contains "$(final together)" irreversible
