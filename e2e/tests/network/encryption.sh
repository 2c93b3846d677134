# With flannel-backend: wireguard-native on the servers, no packet of a pod crosses the switch in plain text. WireGuard is
# blocked here, if the kernel has it at all, so the pods use the tunnel. vm/wireguard.sh tests the device.
#
# Tier: full
# Areas: network, security
# Variants: agent
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=(--flannel-backend wireguard-native)
net_begin 2
nft add rule bridge "$NET_SWITCH" cut udp dport 51820 drop
nft add counter bridge "$NET_SWITCH" plain
nft add rule bridge "$NET_SWITCH" cut ip daddr 10.42.0.0/16 counter name plain
plain_packets() { nft -j list counter bridge "$NET_SWITCH" plain | jq '.nftables[1].counter.packets'; }
for i in 1 2; do
    net_give_busybox "$i"
    net_node_start "$i"
    net_who_pod "pod$i" "$i" | nk 1 create -f -
done
nk 1 wait --for=condition=Ready pod --all --timeout 120s
address=$(nk 1 get pod pod2 -o 'jsonpath={.status.podIP}')
reaches() { nk 1 exec pod1 -- ping -c 1 -W 1 -s 1472 "$address"; }
wait_for 60 reaches
check_equal "$(plain_packets)" 0
check_contains "$(in_net 1 ip route get 10.42.200.2)" "dev katenat" # of a node that is not known yet
warned() { [[ $(nk 1 get events -A --field-selector reason=PodNetwork) == *WireGuard* ]]; }
wait_for 20 warned

echo "the servers give up the option"
NET_OPTIONS=()
for i in 1 2; do
    net_is_agent "$i" && continue
    net_end "$i" TERM
    net_node_start "$i"
done
is_direct() { [ "$(in_net 1 ip -j route get "$address" | jq -r '.[0].dev')" = eth0 ] && reaches; }
wait_for 60 is_direct
[ "$(plain_packets)" -gt 0 ] || fail "the switch counts no packet"
