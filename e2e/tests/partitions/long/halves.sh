# The partition policy in a cluster with release 0.2.0, and the halves of four nodes.
#
# Tier: release
# Areas: partitions
# Tools: katena-0.2.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
earlier=$(release_build "$RELEASE_SECOND")
net_begin 4
partition() { "$KATENA" partition "${@:2}" --data-dir "$(net_dir "$1")"; }
status() { partition "$1" status -o json | jq -r "$2"; }
check() { in_net 1 "$KATENA" check --control-plane-only --data-dir "$(net_dir 1)" || true; }
sides() { for i in 1 2 3 4; do net_side "$i"; done | xargs; }
restart() { # NODE PROGRAM
    net_end "$1" TERM
    NET_PROGRAMS[$1]=$2
    net_node_start "$1"
}

echo "a cluster of an earlier release keeps Available, and katena check tells of the choice"
NET_PROGRAMS[1]=$earlier
net_node_start 1
restart 1 ""
check_equal "$(status 1 .inForce)" Available
check_contains "$(check)" "katena partition policy Available|Safe|Strict"
partition 1 policy Safe

echo "while an earlier release is a member, also one that is down, no policy is in force"
NET_PROGRAMS[4]=$earlier
for i in 2 3 4; do net_node_start "$i"; done
wait_equal 60 4 net_acting 1
wait_equal 60 Available status 2 .inForce
check_contains "$(check)" "an earlier release runs on node4"
check_fails "an earlier release runs on node4" partition 2 policy Strict
nk 4 create configmap earlier
net_end 4 TERM
wait_equal 60 3 net_acting 1
check_equal "$(status 1 .inForce)" Available
restart 4 ""
for i in 1 2 3 4; do wait_equal 60 "Safe 10.99.0.254" status "$i" '"\(.inForce) \(.witnessAddress)"'; done

echo "a node that is alone is no half, though it reaches the witness"
net_cut "1 2 3"
wait_equal 60 "majority majority majority minority" sides
net_heal
wait_equal 60 "majority majority majority majority" sides
check_output_lacks "counts as the majority" cat "$TEST_DIR"/node?.log

echo "the half of which one node reaches the witness is the majority, until that one loses it"
for i in 2 3 4; do net_lose_gateway "$i"; done
net_cut "1 2" "3 4"
wait_equal 60 "witness witness minority minority" sides
net_lose_gateway 1
wait_equal 60 "minority minority minority minority" sides
net_heal
wait_equal 60 "majority majority majority majority" sides

echo "both halves reach it, which stays in the chain; under Strict it does not count"
uses() { "$KATENA" chain log --all --data-dir "$(net_dir "$1")" | grep -o 'witnessuses.*node[0-9]' | grep -o 'node[0-9]$' | sort -u | xargs; }
net_cut "1 2" "3 4"
wait_equal 60 "witness witness witness witness" sides
wait_contains 60 "node1 node2" uses 1
wait_contains 60 "node3 node4" uses 3
for i in 1 2 3 4; do net_end "$i" KILL; done
net_heal
for i in 1 2 3 4; do net_spawn "$i"; done
for i in 1 2 3 4; do net_wait_ready "$i"; done
for i in 1 3; do wait_equal 60 "node1 node2 node3 node4" uses "$i"; done
wait_contains 120 "Both sides reached the witness" "$KATENA" chain merges --data-dir "$(net_dir 1)"
partition 1 policy Strict
for i in 1 2 3 4; do wait_equal 60 Strict status "$i" .inForce; done
net_cut "1 2" "3 4"
wait_equal 60 "minority minority minority minority" sides
net_heal

echo "a witness of IPv6 answers ping, or at least a neighbour solicitation"
ip addr add fd99::254/64 dev "$NET_SWITCH" nodad
ip -n "$NET_SWITCH-1" addr add fd99::1/64 dev eth0 nodad
probe() { in_net 1 "$KATENA" check --control-plane-only --data-dir "$TEST_DIR/new" --partition-witness "$1" || true; }
wait_contains 60 "the witness fd99::254 responds" probe fd99::254
nft add rule bridge "$NET_SWITCH" gateway icmpv6 type echo-request drop
check_contains "$(probe fd99::254)" "the witness fd99::254 responds"
check_contains "$(probe fd99::253)" "the witness fd99::253: no response"
nft add rule bridge "$NET_SWITCH" gateway arp operation request drop
check_contains "$(probe 10.99.0.254)" "the witness 10.99.0.254 responds"
