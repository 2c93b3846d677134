# External DNS on three nodes of a cluster that 0.7.0 has created: partitions, new addresses, and a node's removal.
#
# Tier: release
# Areas: network
# Tools: bind, katena-0.7.0, knot
. "$ROOT/e2e/lib/extdns.sh"
. "$ROOT/hack/lib/release.sh"
NET_OPTIONS=(--control-plane-only --bind-address 0.0.0.0 --disable multicast)
NET_PROGRAMS[1]=$(release_build "$RELEASE_SEVENTH")
NET_PROGRAMS[3]=${NET_PROGRAMS[1]}
dns_begin 3
bind_start
original=$(zone_dump)
upgrade() {
    net_end "$1" TERM
    NET_PROGRAMS[$1]=$KATENA
    net_node_start "$1"
    wait_equal 120 3 acting 1
}
net_node_start 1
for i in 2 3; do join_node $i; done
wait_equal 120 3 acting 1
upgrade 1

echo "a node of 0.7.0 is published once it is upgraded"
key_store "$SECRET"
zone_create shop "clusterName: cluster.shop.test, intervalSeconds: 2"
balancer 1 default web www.shop.test 192.0.2.10
wait_equal 60 "10.99.0.1 10.99.0.2" lookup cluster
wait_equal 60 192.0.2.10 lookup www
upgrade 3
wait_equal 60 "10.99.0.1 10.99.0.2 10.99.0.3" lookup cluster

echo "the sides of a partition delete their own records, and not each other's"
net_cut "1 2" 3
wait_equal 60 1 acting 3
for i in 1 3; do
    balancer $i default "side$i" "side$i.shop.test,brief$i.shop.test" "192.0.2.$i"
    wait_equal 60 "192.0.2.$i" lookup "brief$i"
done
nk_inside 1 delete service web
for i in 1 3; do
    balancer $i default "side$i" "side$i.shop.test" "192.0.2.$i"
    wait_equal 60 "" lookup "brief$i"
done
check_equal "$(lookup www)" 192.0.2.10
net_heal
wait_equal 120 "" lookup www
wait_equal 60 '"-"' eval "lookup _katena.side3 TXT | cut -d' ' -f5-"
check_equal "$(lookup side1) $(lookup side3)" "192.0.2.1 192.0.2.3"
check_contains "$(<name-server.log)" "deleting an RR at brief3.shop.test A"
check_no_match -E 'deleting an RR at (side.|(node..)?cluster)\.shop\.test A' name-server.log

echo "all running nodes get new addresses at once"
net_cut
for i in 1 2 3; do readdress $i "10.98.0.1$i"; done
wait_equal 90 "10.98.0.11 10.98.0.12 10.98.0.13" lookup cluster
net_heal
for i in 1 2 3; do wait_equal 120 3 acting $i; done

echo "a node that has missed a new key and new addresses finds the others through its resolver"
net_end 3 TERM
name_server_stop
SECRET=$(head -c 32 /dev/urandom | base64)
bind_start
key_store "$SECRET"
for i in 1 2 3; do readdress $i "10.98.0.2$i"; done
wait_equal 90 "10.98.0.13 10.98.0.21 10.98.0.22" lookup cluster
net_spawn 3
wait_equal 120 "10.98.0.21 10.98.0.22 10.98.0.23" lookup cluster
wait_equal 120 3 acting 1
wait_equal 60 Ready zone_status

echo "a removed node and a previous cluster name go"
in_net 1 "$KATENA" node remove node3 --data-dir "$(net_dir 1)"
wait_equal 90 "10.98.0.21 10.98.0.22" lookup cluster
wait_equal 60 "" lookup node3.cluster
zone_patch '"clusterName": "api.shop.test"'
wait_equal 60 "10.98.0.21 10.98.0.22" lookup api
for name in cluster node{1,2}.cluster; do wait_equal 60 "" lookup "$name"; done

echo "a node that has missed the deletion removes what it wrote since"
net_cut
wait_equal 60 1 acting 1
nk_inside 1 delete dnszone shop --timeout 90s
wait_equal 60 10.98.0.22 lookup api
wait_equal 60 192.0.2.1 lookup side1
net_heal
wait_equal 120 "$original" zone_dump
