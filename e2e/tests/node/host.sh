# A node follows its host: it starts before the network is there, and the network changes while it runs.
#
# Tier: full
# Areas: node
ip netns add moving
ip link add moving type veth peer name eth0 netns moving
ip link set moving up
inside() { nsenter --net=/run/netns/moving "$@"; }
inside ip link set lo up
dir=$TEST_DIR/not/there/yet
finish() {
    kill -TERM "$(cat node.pid)" 2>/dev/null || true
    wait
    inside "$KATENA" server --cleanup --data-dir "$dir" || true
    ip netns del moving
    tail -20 node.log
}
trap finish EXIT

check_fails 'node-name "My_Node" is not a valid node name' "$KATENA" server --data-dir "$dir" --node-name My_Node
nsenter --net=/run/netns/moving "$KATENA" server --data-dir "$dir" --node-name Mobile --write-kubeconfig-name "home lab" \
    --cluster-cidr 10.162.0.0/16 --service-cidr 10.163.0.0/16 >node.log 2>&1 &
echo $! >node.pid
m() { inside "$KUBECTL" --kubeconfig "$dir/kubeconfig" --context "home lab" --request-timeout 5s "$@"; }
# Where others reach the node and its API.
places() {
    m get node mobile -o 'jsonpath={.status.addresses[?(@.type=="InternalIP")].address}'
    m get endpoints kubernetes -o 'jsonpath= {.subsets[*].addresses[*].ip}' 2>/dev/null
    m get endpointslice kubernetes -o 'jsonpath= {.endpoints[*].addresses[*]}'
    inside "$KATENA" node list --data-dir "$dir" -o json | jq -r '" \(.items[0].addresses[0])"'
}
internal_ip() { m get node mobile -o 'jsonpath={.status.addresses[?(@.type=="InternalIP")].address}'; }
wait_equal 30 127.0.0.1 internal_ip

# moves_to ADDRESS: the host's address from now on; the node is there, with a certificate for it.
moves_to() {
    inside ip addr flush dev eth0 scope global
    inside ip addr add "$1/24" dev eth0
    inside ip link set eth0 up
    inside ip route replace default dev eth0
    wait_equal 30 "$1 $1 $1 $1:6444" places
    m config view --raw -o 'jsonpath={.clusters[0].cluster.certificate-authority-data}' | base64 -d >ca.crt
    inside curl -sf --cacert ca.crt "https://$1:6443/readyz"
}
echo "the network comes late"
moves_to 198.51.100.7
echo "another network"
moves_to 203.0.113.9
