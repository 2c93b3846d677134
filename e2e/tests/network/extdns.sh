# External DNS with BIND and default settings. Multicast is off, so that only DNS can bring the nodes together.
#
# Tier: full
# Areas: network
# Tools: bind
# Variants: tsan
. "$ROOT/e2e/lib/extdns.sh"
NET_OPTIONS=(--bind-address 0.0.0.0 --disable multicast)
dns_begin 2
bind_start
zone_edit "add mail.shop.test 300 A 192.0.2.25"
original=$(zone_dump)
net_node_start 1
check_output_lacks external-dns thread_names "$(net_pid 1)"

echo "a wrong key is reported"
key_store d3Jvbmc=
zone_create shop "clusterName: cluster.shop.test"
wait_equal 60 KeyRejected zone_status
check_contains "$(nk_inside 1 get --raw '/metrics?troubles=true')" 'reason="DNSZoneFailing"} 1' # retired-words: allow
key_store "$SECRET"

echo "the node, an Ingress and a load balancer are published, and a foreign name is left alone"
nk_inside 1 create ingress web --rule 'www.shop.test/=web:80' --rule 'mail.shop.test/=web:80'
nk_inside 1 create service loadbalancer mqtt --tcp 1883
nk_inside 1 annotate service mqtt "$ANNOTATION/hostname=mqtt.shop.test"
for name in cluster node1.cluster www mqtt; do wait_equal 90 10.99.0.1 lookup $name; done
wait_contains 60 DNSNotOwned events_of default web
check_equal "$(lookup mail)" 192.0.2.25
for name in cluster node1.cluster; do NO_PROXY='*' wait_for 60 nk 1 -s "https://$name.shop.test:6443" get nodes; done
nk_inside 1 delete service mqtt
wait_equal 60 "" lookup mqtt

echo "the nodes find each other after all addresses have changed"
join_node 2 --control-plane-only
wait_equal 60 "10.99.0.1 10.99.0.2" lookup cluster
wait_equal 60 2 acting 1
net_end 2 TERM
for i in 1 2; do readdress $i "10.98.0.1$i"; done
wait_equal 60 10.98.0.11 lookup node1.cluster
net_spawn 2 --control-plane-only
wait_equal 90 2 acting 1
wait_equal 60 "10.98.0.11 10.98.0.12" lookup cluster

echo "deleting the DNSZone removes its records"
nk_inside 1 delete dnszone shop --timeout 90s
wait_equal 60 "$original" zone_dump
