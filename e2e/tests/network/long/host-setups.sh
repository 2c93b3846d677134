# Hosts that have other uses: a bridge for virtual machines, a VPN's firewall and marks, and routing by source. The cluster
# works there, or the node's condition names the cause.
#
# Tier: long
# Areas: network, diagnosis
. "$ROOT/e2e/lib/hosts.sh"
net_begin 3
in_net 1 ip -batch - <<EOF
link add br0 type bridge
addr flush dev eth0
link set eth0 master br0
link set br0 up
addr add 10.99.0.1/24 dev br0
route add default via 10.99.0.254
EOF
host_begin_cluster 1
host_join server 2
host_pod p1 1
host_pod q1 1
host_pod p2 2
hk expose pod p2 --type LoadBalancer --port 9002 --target-port 80

# named I TEXT COMMAND UNDO: node I reports the change that a command makes, until that is undone.
named() {
    in_net "$1" sh -c "$3"
    wait_contains 60 "$2" network_fault "$1"
    in_net "$1" sh -c "$4"
    wait_equal 90 '' network_faults
}

echo "the node's interface is a bridge"
wait_contains 60 "br0 is a bridge and net.bridge.bridge-nf-call-iptables is 1" network_fault 1
in_net 1 sysctl -qw net.bridge.bridge-nf-call-iptables=0
wait_equal 60 '' network_faults
wait_for 60 host_asks 3 10.99.0.1:9002
pod_asks p1 "$(pod_ip q1)"
hk create -f - <<<'{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {}}}'
wait_for 60 eval "! pod_asks p1 $(pod_ip q1)"
hk delete networkpolicy deny
wait_for 60 pod_asks p1 "$(pod_ip q1)"
check_equal "$(in_net 1 sysctl -n net.bridge.bridge-nf-call-iptables)" 0

echo "a hostPort does not take the node's own ports"
for port in 6443 10250; do
    net_who_pod "h$port" 2 | sed "s/^    image:.*/&\n    ports: [{containerPort: 80, hostPort: $port}]/" | hk create -f -
    wait_contains 60 "the hostPort $port is katena's" hk get events --field-selector "involvedObject.name=h$port"
done
check_equal "$(in_net 3 curl -sk -m 5 --noproxy '*' https://10.99.0.2:6443/livez)" ok
hk delete pod h6443 h10250

echo "a datagram with the mark of wg-quick keeps its port"
in_net 3 timeout 60 python3 -uc 'import socket
s = socket.socket(type=socket.SOCK_DGRAM); s.bind(("", 51831)); print("listening"); print(s.recvfrom(9)[1][1])' >datagram &
wait_contains 30 listening cat datagram
in_net 2 python3 -c 'import socket
s = socket.socket(type=socket.SOCK_DGRAM); s.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, 0xca6c)
s.bind(("", 51831)); s.sendto(b"x", ("10.99.0.3", 51831))'
wait $!
check_equal "$(tail -1 datagram)" 51831

echo "the route of the pods' bridge is restored"
in_net 2 ip route del 10.42.1.0/24
wait_for 30 host_asks 2 "$(pod_ip p2)"

echo "the host's own NAT rules leave traffic within the cluster alone"
hk expose pod p1 --type NodePort --port 80
service=$(hk get service p1 -o 'jsonpath={.spec.clusterIP}')
node_port=$(hk get service p1 -o 'jsonpath={.spec.ports[0].nodePort}')
wait_equal 60 10.99.0.3 host_asks 3 "10.99.0.2:$node_port"
in_net 1 iptables -t nat -A POSTROUTING -o br0 -j MASQUERADE
in_net 2 iptables -t nat -A POSTROUTING -j MASQUERADE
for i in 1 2; do in_net $i iptables -t nat -A PREROUTING -p tcp --dport 80 -j REDIRECT --to-ports 3128; done
check_equal "$(pod_asks p2 "$(pod_ip p1)") $(pod_asks p2 "$service") $(pod_asks q1 "$service")" "$(pod_ip p2) $(pod_ip p2) $(pod_ip q1)"
check_equal "$(host_asks 3 "10.99.0.2:$node_port") $(host_asks 3 "10.99.0.1:$node_port")" "10.99.0.3 10.99.0.3"
for i in 1 2; do in_net $i iptables -t nat -F; done

echo "and apply to other traffic"
mkdir -p www/cgi-bin
# shellcheck disable=SC2016 # the script's
printf '#!/bin/sh\necho; echo $REMOTE_ADDR\n' >www/cgi-bin/who && chmod +x www/cgi-bin/who
in_net 3 busybox httpd -f -p 10.99.0.3:8000 -h "$PWD/www" &
in_net 2 busybox httpd -f -p 127.0.0.1:8000 -h "$PWD/www" &
net_ip 2 addr add 10.99.0.77/24 dev eth0
in_net 2 iptables -t nat -A POSTROUTING -d 10.99.0.3 -p tcp --dport 8000 -j SNAT --to-source 10.99.0.77
in_net 2 iptables -t nat -A PREROUTING -p tcp --dport 8001 -j DNAT --to 127.0.0.1:8000
in_net 2 sysctl -qw net.ipv4.conf.eth0.route_localnet=1
wait_equal 30 10.99.0.77 pod_asks p2 10.99.0.3:8000
wait_equal 30 10.99.0.3 host_asks 3 10.99.0.2:8001
in_net 2 iptables -t nat -F

echo "a hostPort at the loopback address is only for the host"
host_pod private 2 "9003, hostIP: 127.0.0.1"
wait_for 60 host_asks 2 127.0.0.1:9003
in_net 3 sysctl -qw net.ipv4.conf.eth0.route_localnet=1
printf '%s\n' 'addr flush dev lo' 'route add 127.0.0.1 via 10.99.0.2' | net_ip 3 -batch -
for port in 9003 8000; do check_fails "timed out" host_asks 3 "127.0.0.1:$port" -S; done

echo "the hairpin mode of a pod's interface is restored"
# The node's network check has an interface of its own, vethkt..., which exists only while a check runs.
pod_links=$(net_ip 2 -j link show type veth | jq -er '.[] | select(.master).ifname | select(startswith("vethkt") | not)')
for link in $pod_links; do in_net 2 bridge link set dev "$link" hairpin off; done
wait_for 60 pod_asks p2 "$(hk get service p2 -o 'jsonpath={.spec.clusterIP}'):9002"

echo "causes that the node cannot remove"
named 2 "uses the mark 0x1" 'ip rule add pref 1000 fwmark 1 lookup 200' 'ip rule del pref 1000'
# shellcheck disable=SC2016 # the message has backticks
named 2 'The host cannot reach its pods (10.42.1.254:9): the policy in `nft list chain inet vpn out`' \
    "nft 'table inet vpn { chain out { type filter hook output priority 0; policy drop;
        ct state established,related accept; oif lo accept; ip daddr 10.99.0.0/24 accept; }; }'" 'nft delete table inet vpn'
named 2 "the host routes 10.42.1.0/24 from 10.99.0.2 to the interface eth0" \
    'ip route add default via 10.99.0.254 table 100; ip route add 10.99.0.0/24 dev eth0 table 100
        ip rule add pref 100 from 10.99.0.2 lookup 100' 'ip rule del pref 100'
# shellcheck disable=SC2016 # the message has backticks
named 2 'the policy in `nft list chain bridge vms forward`' \
    "nft 'table bridge vms { chain forward { type filter hook forward priority 0; policy drop; }; }'" 'nft delete table bridge vms'
named 2 NOTRACK 'iptables -t raw -A PREROUTING -p udp --dport 53 -j NOTRACK' 'iptables -t raw -F'
named 2 "The host cannot reach the API's Service (10.43.0.1:443): the host has no route there" \
    'ip route add unreachable 10.0.0.0/8' 'ip route del unreachable 10.0.0.0/8'
