# Scrapers reach an agent's kubelet API at its port 10250, or through a server if it is behind NAT.
#
# Tier: long
# Areas: agents, pods
. "$ROOT/e2e/lib/agents.sh"
trap net_finish EXIT
NET_OPTIONS=(--disable ingress)
net_begin 3
net_behind_router 3
net_give_busybox 1
net_node_start 1
for i in 2 3; do
    net_agent_start $i
    net_who_pod "web$i" $i | nk 1 create -f -
done
nk 1 wait --for=condition=Ready pod --all --timeout 120s
declare -A tokens=([wrong]=wrong)
for node in node1 node2 node3; do
    nk 1 create serviceaccount $node
    nk 1 create clusterrole $node --verb=get --resource=nodes/metrics --resource-name=$node
    nk 1 create clusterrolebinding $node --clusterrole=$node --serviceaccount=default:$node
    tokens[$node]=$(nk 1 create token $node)
done
# ask ACCOUNT ADDRESS:PORT PATH [CURL OPTION...]
ask() {
    curl -s -m 30 --noproxy '*' --cacert "$(net_dir 1)/pki/ca.crt" --connect-to "::$2" \
        ${1:+-H "Authorization: Bearer ${tokens[$1]}"} "${@:4}" "https://kubernetes$3"
}
status() { ask "$@" -o /dev/null -w '%{http_code}' || true; }
port=10.99.0.2:10250 server=10.99.0.1:6443

echo "the port is the agent's, and authorized for its Node"
check_equal "$(nk 1 get node node2 -o 'jsonpath={.status.daemonEndpoints.kubeletEndpoint.Port}')" 10250
check_contains "$(ask node2 $port /metrics)" 'kubelet_node_name{node="node2"} 1'
check_contains "$(ask node2 $port /metrics/cadvisor)" 'pod="web2"'
check_output_lacks 'pod="web3"' ask node2 $port '/metrics/cadvisor?node=node3'
for path in /metrics{,/cadvisor,/probes,/resource}; do
    check_equal "$(for account in "" wrong node1 node2; do status "$account" $port "$path"; done)" 401401403200
done
check_equal "$(status node2 $port /pods) $(status node2 $port /api/v1/namespaces)" "403 403"

echo "a server answers for an agent behind NAT"
check_contains "$(ask node3 $server '/metrics/cadvisor?node=node3')" 'pod="web3"'
check_equal "$(status node2 $server '/metrics?node=node3') $(status "" $server '/metrics?node=node3')" "403 401"

echo "idle connections to the port do not hold up the kubelet's requests"
python3 -c '
import signal, socket
held = [socket.create_connection(("10.99.0.2", 10250)) for _ in range(100)]
print("open", flush=True)
signal.pause()' >held &
holder=$!
wait_for 30 test -s held
check_equal "$(nk 1 exec web2 -- echo here)" here
kill $holder
wait_equal 60 200 status node2 $port /metrics

echo "the port is back with the server"
net_end 1 TERM
check_equal "$(status node2 $port /metrics)" 000
net_node_start 1
wait_equal 60 200 status node2 $port /metrics
net_end 2 TERM
