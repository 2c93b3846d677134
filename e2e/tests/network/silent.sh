# Connections of a pod on node1 while node2's katena is killed, while its own is, and when node2 goes silent.
# The nodes' network has a small MTU, which pods get too. long/silent sets the variables SILENT_*.
#
# Tier: full
# Areas: network
. "$ROOT/e2e/lib/netns.sh"
trap 'kill $(jobs -p) 2>/dev/null || true; net_finish' EXIT
read -ra NET_OPTIONS <<<"${SILENT_OPTIONS---node-monitor-grace-period 3s}"
net_begin 2
for i in 1 2; do
    in_net "$i" ip link set eth0 mtu 1420
    mkdir -p "$(net_dir "$i")/images"
    cp "$ROOT"/build/images/busybox*.tar "$(net_dir "$i")/images/"
    net_node_start "$i"
done

# run_pod NAME NODE SCRIPT
run_pod() {
    wait_for 60 nk 1 run "$1" --image=katena.local/busybox:1 --restart=Never \
        --overrides "{\"spec\": {\"nodeName\": \"node$2\"}}" --command -- sh -c "$3"
    nk 1 wait --for=condition=Ready "pod/$1" --timeout=120s
}
ready() { nk 1 get endpointslices -l kubernetes.io/service-name=echo -o 'jsonpath={.items[*].endpoints[*].conditions.ready}'; }
apis() { nk 1 get endpointslice kubernetes -o 'jsonpath={.endpoints[*].addresses[0]}'; }
# echoes WORD: over the one connection that the server takes.
echoes() {
    wait_for 60 nk 1 exec client -- sh -c "echo $1 >>/say"
    wait_equal 60 "$1" nk 1 logs client --tail=1
}
# watch_api NAME: by the Service, from node1.
watch_api() {
    { in_net 1 "$KUBECTL" --kubeconfig "$(net_config 1)" --server https://10.43.0.1 get --raw '/api/v1/namespaces?watch=1' ||
        echo ended; } >"$1" 2>&1 &
    wait_for 60 grep -q kube-system "$1"
}

run_pod echo 2 'nc -l -p 7 -e cat; sleep 600'
ip=$(nk 1 expose pod echo --port 7 -o 'jsonpath={.spec.clusterIP}')
wait_equal 60 true ready
run_pod client 1 "mkfifo /say; until nc $ip 7 0<>/say; do sleep 1; done; echo ended; sleep 600"
echoes first
check_equal "$(nk 1 exec client -- cat /sys/class/net/eth0/mtu)" 1420

echo "node2's katena is killed: its pod leaves the Service, and the connection goes on"
in_net 2 nft 'table ip probes { chain in { type filter hook input priority 0; tcp dport 9 counter; }; }'
probed() { [ "$(in_net 2 nft -j list table ip probes | jq '.. | .packets? // empty')" -ge "${SILENT_PROBES:-1}" ]; }
net_end 2 KILL
wait_equal 120 false ready
wait_for 120 probed
echoes second
net_node_start 2
wait_equal 60 "10.99.0.1 10.99.0.2" apis
wait_equal 120 true ready

echo "node1's katena is killed: the API is that of node2"
net_end 1 KILL
watch_api remote
net_node_start 1
echoes third
watch_api own

echo "node2 goes silent: clients that only wait learn of it"
net_cut 1 2
cut=$SECONDS
wait_for 120 grep -q 'connection reset' remote
echo "the watch was reset after $((SECONDS - cut)) s"
wait_equal 180 ended nk 1 logs client --tail=1
echo "the pod's connection was reset after $((SECONDS - cut)) s"
nk 1 create namespace later
wait_for 60 grep -q later own
