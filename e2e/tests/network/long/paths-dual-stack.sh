# A switch drops the packets of pods only in the cluster's second IP family. They go through the tunnel until that ends.
#
# Tier: long
# Areas: network
. "$ROOT/e2e/lib/hosts.sh"
net_begin 2
for i in 1 2; do net_ip $i addr add "fd00:99::$i/64" dev eth0 nodad; done
nft add rule bridge "$NET_SWITCH" cut ip6 daddr fd00:42::/56 drop
host_begin_cluster 1 --cluster-cidr 10.42.0.0/16,fd00:42::/56
host_join server 2
for i in 1 2; do host_pod "p$i" $i; done
address=$(hk get pod p2 -o 'jsonpath={.status.podIPs[1].ip}')
reaches() { hk exec p1 -- ping -c 1 -W 1 "$address"; }
route() { net_ip 1 -j route get "$address" | jq -r '.[0].dev[:7]'; }

wait_for 60 reaches
check_equal "$(route)" katenat
net_heal
wait_equal 90 eth0 route
wait_for 20 reaches
