# External DNS and isolated nodes that die or are removed.
#
# Tier: long
# Areas: network, partitions
# Tools: bind, knot
. "$ROOT/e2e/lib/extdns.sh"
NET_OPTIONS=(--control-plane-only --bind-address 0.0.0.0 --disable multicast)
dns_begin 3
bind_start
net_node_start 1
for i in 2 3; do join_node $i; done
wait_equal 120 3 acting 1
key_store "$SECRET"
zone_create shop "clusterName: cluster.shop.test, intervalSeconds: 1"
wait_equal 60 "10.99.0.1 10.99.0.2 10.99.0.3" lookup cluster

echo "the hosts of an isolated node go after it has died"
net_cut "1 2" 3
wait_equal 60 1 acting 3
balancer 3 default side side.shop.test 192.0.2.3
wait_equal 60 192.0.2.3 lookup side
wait_contains 60 '"alive" "node3"' zone_dump
net_end 3 TERM
wait_equal 120 "" lookup side
net_spawn 3
wait_equal 90 192.0.2.3 lookup side

echo "a node that is removed while it is cut off stops publishing"
in_net 1 "$KATENA" node remove node3 --data-dir "$(net_dir 1)"
traces() { zone_dump | grep node3 | cut -d' ' -f6-; }
wait_equal 90 '"removed" "node3"' traces
