# Two nodes share a subnet whose switch drops the packets of pods, as a VPN does that carries only the nodes' addresses.
# The pods reach each other through the tunnel, and directly again when the switch lets them.
#
# Tier: full
# Areas: network
# Variants: agent
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 2
# drop MATCH...: the switch drops these packets of pods, and no others.
drop() {
    nft flush chain bridge "$NET_SWITCH" cut
    nft add rule bridge "$NET_SWITCH" cut ip daddr 10.42.0.0/16 "$@" drop
}
drop ip length gt 1400
for i in 1 2; do
    net_give_busybox "$i"
    net_node_start "$i"
    net_who_pod "pod$i" "$i" | nk 1 create -f -
done
nk 1 wait --for=condition=Ready pod --all --timeout 120s
address=$(nk 1 get pod pod2 -o 'jsonpath={.status.podIP}')
reaches() { nk 1 exec pod1 -- ping -c 1 -W 1 -s 1472 "$address"; }
route() { in_net 1 ip -j route get "$address" | jq -r '.[0].dev[:7]'; }

echo "packets of full size are dropped"
wait_for 60 reaches
check_equal "$(route)" katenat
warned() { [[ $(nk 1 get events -A --field-selector reason=PodNetwork) == *"tunnel to these nodes: node2"* ]]; }
wait_for 20 warned

echo "all pass"
net_heal
wait_equal 60 eth0 route
wait_for 20 reaches
