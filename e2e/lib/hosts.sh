# Nodes of netns.sh that listen at all addresses and run pods, for tests that change their hosts. Sourced, not run.
# kubectl goes to node $HOSTS_API.
. "$ROOT/e2e/lib/agents.sh"
. "$ROOT/e2e/lib/faults.sh"
NET_OPTIONS=(--bind-address 0.0.0.0)
HOSTS_API=1
trap net_finish EXIT

hk() { nk_inside "$HOSTS_API" "$@"; }

# hkatena I COMMAND...
hkatena() { in_net "$1" "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }

# host_begin_cluster I OPTION...
host_begin_cluster() {
    HOSTS_API=$1
    [ -d "$(net_dir "$1")/images" ] || net_give_busybox "$1"
    net_spawn "$@"
    wait_for 180 hk wait --for=condition=Ready "node/node$1"
}

# host_join server|agent I OPTION...
host_join() {
    local url=https://10.99.0.$HOSTS_API:6443
    net_give_busybox "$2"
    if [ "$1" = agent ]; then
        net_agent_spawn "${@:2}" --server "$url" --token "$(hkatena "$HOSTS_API" token create --agent | tail -1)"
    else
        net_spawn "${@:2}" --join "$url" --token "$(hkatena "$HOSTS_API" token create | tail -1)"
    fi
    wait_for 180 hk wait --for=condition=Ready "node/node$2"
}

# host_pod NAME I [HOST_PORT]: a pod on node I that tells clients their address.
host_pod() {
    net_who_pod "$1" "$2" |
        sed "s/^spec:/&\n  terminationGracePeriodSeconds: 0/; ${3:+s/^    image:.*/&\\n    ports: [{containerPort: 80, hostPort: $3\}]/}" |
        hk create -f - >/dev/null
    wait_for 180 hk wait --for=condition=Ready "pod/$1"
}

pod_ip() { hk get pod "$1" -o 'jsonpath={.status.podIP}'; }

# host_asks I HOST[:PORT] [OPTION...] and pod_asks POD HOST[:PORT] [OPTION...] print what such a pod answers.
host_asks() { in_net "$1" curl -sf -m 2 --noproxy '*' "${@:3}" "http://$2/cgi-bin/who"; }
pod_asks() { hk exec "$1" -- timeout 3 wget -qO- "${@:3}" "http://$2/cgi-bin/who"; }
pod_resolves() { hk exec "$1" -- nslookup -timeout=2 kubernetes.default.svc.cluster.local.; }

# The message of node I's condition NetworkFault while that is true.
network_fault() {
    hk get node "node$1" -o json | jq -r '.status.conditions[] | select(.type == "NetworkFault" and .status == "True") | .message'
}

# The same for all nodes.
network_faults() {
    hk get nodes -o json | jq -r '.items[].status.conditions[] | select(.type == "NetworkFault" and .status == "True") | .message'
}

# host_deny_by_default I [iptables-legacy]: a firewall in the shape of ufw's, with the ports open that the manual names.
host_deny_by_default() {
    in_net "$1" "${2:-iptables}-restore" <<RULES
*filter
:INPUT DROP
:FORWARD DROP
:not-local -
-A INPUT -i lo -j ACCEPT
-A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A INPUT -j not-local
-A INPUT -s 10.99.0.0/24 -p tcp -m multiport --dports 80,443,6443,6444 -j ACCEPT
-A FORWARD -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
-A not-local -m addrtype --dst-type LOCAL -j RETURN
-A not-local -j DROP
COMMIT
RULES
}
