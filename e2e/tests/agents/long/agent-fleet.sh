# Three servers, of which the third runs no pods; an agent on their subnet, and two behind NAT with the same address.
# Streams, metrics and pod traffic through any server; failover; a server in a minority; metered links; removal.
#
# Tier: long
# Areas: agents, network
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 6
net_give_busybox 1
net_node_start 1
net_node_start 2
net_node_start 3 --control-plane-only
wait_equal 180 3 net_acting 1
net_behind_router 5
net_behind_router 6
net_agent_start 4
AGENT_SERVER=2 net_agent_start 5
AGENT_SERVER=3 net_agent_start 6
for i in 1 4 5 6; do net_who_pod "pod$i" "$i"; done | nk 1 create -f -
nk 1 wait --for=condition=Ready pod --all --timeout=300s
address() { nk 1 get pod "pod$1" -o 'jsonpath={.status.podIP}'; }
reaches() { wait_equal 90 "$(address "$1")" nk 1 exec "pod$1" -- timeout 3 wget -qO- "$(address "$2")/cgi-bin/who"; }
containers() { nk 1 get pods -o 'jsonpath={..containerID}'; }
first=$(containers)

echo "every pod reaches every other; nodes of one subnet do so directly"
for from in 1 4 5 6; do for to in 1 4 5 6; do reaches $from $to; done; done
check_contains "$(in_net 4 ip route get "$(address 1)")" "via 10.99.0.1"
check_contains "$(in_net 1 ip route get "$(address 4)")" "via 10.99.0.4"

echo "streams and metrics through each server"
head -c 1500000 /dev/urandom >sent
for i in 1 2 3; do
    check_equal "$(nk $i logs pod5)" "pod5 serves"
    nk $i exec -i pod5 -- tee /www/file <sent >echoed
    cmp echoed sent
    wait_contains 60 pod5 nk $i top pods
    check_contains "$(nk $i get --raw /api/v1/nodes/node5/proxy/metrics/cadvisor)" 'pod="pod5"'
done
check_contains "$(nk 1 top nodes)" node6
check_equal "$(nk 1 get --raw /api/v1/nodes/node6:10250/proxy/stats/summary | jq -r .node.nodeName)" node6
check_fails "is an agent" nk 1 get --raw /api/v1/nodes/node4:80/proxy/
KUBECTL_REMOTE_COMMAND_WEBSOCKETS=false check_fails "exit code 7" nk 1 exec pod5 -- sh -c 'exit 7'
check_fails "previous terminated" nk 1 logs --previous pod5
nk 1 exec pod6 -- wget -qO- "$(address 5)/file" | cmp - sent
"$KUBECTL" --kubeconfig "$(net_config 1)" port-forward pod5 18080:80 &
forwarder=$!
wait_for 60 curl -sf --noproxy '*' -o forwarded http://127.0.0.1:18080/file
kill $forwarder
cmp forwarded sent
check_contains "$(echo hello | nk 1 run attached -i --rm --restart Never --image katena.local/busybox:1 \
    --overrides '{"spec": {"nodeName": "node5"}}' -- sed s/hello/heard/)" heard
check_contains "$("$KATENA" image list --data-dir "$(net_dir 1)")" node5

echo "an idle agent writes nothing, and a metered one sends little"
nk 1 label node node6 katena.io/metered=true
kill -USR2 "$(net_pid 4)" # without the libraries that the join has loaded
for i in 5 6; do
    in_net $i nft -f - <<<'table inet count { counter uplink {}; chain in { type filter hook input priority 0; tcp sport 6443 counter name uplink; }
        chain out { type filter hook output priority 0; tcp dport 6443 counter name uplink; }; }'
done
bytes() { in_net "$1" nft -j reset counter inet count uplink | jq '.nftables[].counter.bytes // empty'; }
idle_minute() {
    bytes 5 && bytes 6 && touch began
    sleep 60
    unmetered=$(bytes 5) metered=$(bytes 6)
    [ "$metered" -lt 1536 ] && [ -z "$(find "$(net_dir 6)/uplink" -newer began)" ]
}
idle_minute || idle_minute || idle_minute || fail "$metered bytes in a minute, or the cache was written"
memory() { grep -E '^(Rss|Anonymous):' "/proc/$(control_of "$(net_pid "$1")")/smaps_rollup" | xargs; }
echo "bytes a minute: $unmetered, metered $metered; after the join $(memory 5); after a restart $(memory 4)" | tee figures.log

echo "failover to a server that it has learnt of"
net_cut "1 2 3 4 6" "2 5"
wait_equal 60 node2 net_agent_server 5
net_end 2 KILL
net_heal
wait_equal 90 "pod5 serves" nk 1 logs pod5
reaches 5 6
net_node_start 2

echo "it leaves a server that is in a minority"
net_cut "1 2 3 4 6" "2 5"
wait_equal 90 node2 net_agent_server 5
net_cut "1 3 4 5 6" "2 5"
wait_equal 120 "pod5 serves" nk 1 logs pod5
check_equal "$(containers)" "$first"

echo "and does not go to one that lacks its pods"
net_who_pod later 5 | nk 1 create -f -
nk 1 wait --for=condition=Ready pod/later --timeout=120s
first=$(containers)
net_cut "1 3 4 6" "2 5"
wait_for 90 grep "does not know all pods" node5.log
wait_for 120 nk 1 wait --for=condition=Ready=Unknown node/node5 --timeout 5s
check_fails "node5 is not connected" nk 1 logs pod5
net_heal
for i in 1 2 3; do wait_equal 120 "later serves" nk $i logs later; done
wait_for 120 nk 1 wait --for=condition=Ready node/node5 pod/later --timeout 5s
reaches 5 4
check_equal "$(containers)" "$first"
check_no_output nk 1 get conflicts -A -o name

echo "a removed agent stops its pods, and deletes its cache"
"$KATENA" node remove node5 --data-dir "$(net_dir 1)"
has_ended() { ! net_alive 5; }
wait_for 180 has_ended
check_contains "$(cat node5.log)" "was removed from its cluster"
check_output_lacks veth in_net 5 ip link
[ ! -e "$(net_dir 5)/uplink/cache" ] || fail "the cache is left"
