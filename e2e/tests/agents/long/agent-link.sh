# An agent behind NAT, 64 kbit/s and 600 ms, in a dual-stack cluster: it joins, runs a pod, and follows a reload, a new
# address and a further pod range without restarting that.
#
# Tier: long
# Areas: agents, network
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 2
net_far 2 300
net_behind_router 2
for link in eth0 lan; do in_net router2 tc qdisc add dev $link root tbf rate 64kbit burst 2k latency 2s; done
for i in 1 2; do
    net_give_busybox $i
    in_net $i ip addr add "fd00:9$i::1/64" dev eth0 nodad
done
net_node_start 1 --cluster-cidr 10.42.0.0/16,fd00:42::/56 --service-cidr 10.43.0.0/16,fd00:43::/112
net_agent_start 2
for i in 1 2; do net_who_pod "pod$i" $i | sed s/0.0.0.0:80/80/; done | nk 1 create -f -
nk 1 wait --for=condition=Ready pod --all --timeout=300s
address() { nk 1 get pod "pod$1" -o "jsonpath={.status.podIPs[$2].ip}"; }
both_families_pass() {
    wait_contains 120 "$(address 1 0)" nk 1 exec pod1 -- timeout 10 wget -qO- "$(address 2 0)/cgi-bin/who"
    wait_contains 120 "$(address 1 1)" nk 1 exec pod1 -- timeout 10 wget -qO- "[$(address 2 1)]/cgi-bin/who"
}
container() { nk 1 get pod pod2 -o 'jsonpath={..containerID}'; }
starts() { grep -c "agent: ready" node2.log; }
first=$(container)
both_families_pass

echo "a stream that fills the link does not end the connection"
check_equal "$(nk 1 exec pod2 -- head -c 150000 /dev/urandom | wc -c)" 150000
check_contains "$(in_net 2 "$KATENA" check --agent --data-dir "$(net_dir 2)" || true)" containerd

kill -USR2 "$(net_pid 2)"
wait_equal 120 2 starts
printf '%s\n' "addr del 192.168.1.10/24 dev eth0" "addr add 192.168.1.11/24 dev eth0" "route add default via 192.168.1.1" |
    in_net 2 ip -batch -
wait_contains 180 192.168.1.11 nk 1 get node node2 -o 'jsonpath={.status.addresses}'
"$KATENA" pod-range add 10.44.0.0/16,fd00:44::/56 --data-dir "$(net_dir 1)"
wait_equal 180 4 starts
both_families_pass
check_equal "$(container)" "$first"
