# A host whose network comes after its node has started: the node takes the LAN's address, and the host its IPv6 router.
# New pods get a smaller MTU, and a UDP client follows a hostPort to the next pod.
#
# Tier: long
# Areas: network
. "$ROOT/e2e/lib/hosts.sh"
net_begin 2
addresses() { hk get node node1 -o 'jsonpath={.status.addresses[?(@.type=="InternalIP")].address}'; }

printf '%s\n' 'addr flush dev eth0 scope global' 'tuntap add vpn0 mode tun' 'addr add 100.64.0.1/32 dev vpn0' 'link set vpn0 up' |
    in_net 1 ip -batch -
host_begin_cluster 1 --cluster-cidr 10.42.0.0/16,fd00:42::/56
check_equal "$(addresses)" 100.64.0.1
printf '%s\n' 'addr add 10.99.0.1/24 dev eth0' 'route add default via 10.99.0.254' | in_net 1 ip -batch -
wait_equal 60 10.99.0.1 addresses

echo "the router's advertisements begin"
in_net 2 python3 - <<'PYTHON' &
import socket, struct, time
router = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_ICMPV6)
router.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_MULTICAST_HOPS, 255)
head = struct.pack("!BBHBBHII", 134, 0, 0, 64, 0, 1800, 0, 0)
prefix = struct.pack("!BBBBIII", 3, 4, 64, 0xC0, 86400, 3600, 0) + socket.inet_pton(socket.AF_INET6, "2001:db8:1::")
for _ in range(600):
    try:
        router.sendto(head + prefix, ("ff02::1", 0, 0, socket.if_nametoindex("eth0")))
    except OSError:
        pass
    time.sleep(1)
PYTHON
wait_contains 60 '10.99.0.1 2001:db8:1:' addresses
in_net 1 sysctl -qw net.ipv6.conf.eth0.accept_ra=1
wait_equal 60 2 in_net 1 sysctl -n net.ipv6.conf.eth0.accept_ra

echo "a modem that takes over the default route does not move the node"
printf '%s\n' 'link add wwan0 type veth peer name tower' 'link set wwan0 up' 'link set tower up' 'addr add 192.168.8.100/24 dev wwan0' \
    'route replace default via 192.168.8.1' 'link set eth0 mtu 1400' | in_net 1 ip -batch -
wait_contains 60 "interface is now 1400" cat node1.log
printf '%s\n' 'link del wwan0' 'route add default via 10.99.0.254' | in_net 1 ip -batch -
check_output_lacks "changed to 192.168.8.100 from 10.99.0.1" cat node1.log
wait_contains 60 '10.99.0.1 2001:db8:1:' addresses

udp_pod() {
    hk create -f - <<<"{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {nodeName: node1, terminationGracePeriodSeconds: 3,
        containers: [{name: c, image: 'katena.local/busybox:1', command: [sleep, '999'],
        ports: [{containerPort: 5000, hostPort: 5000, protocol: UDP}]}]}}"
    wait_for 120 hk wait --for=condition=Ready "pod/$1"
}
# shellcheck disable=SC2016 # awk's field
gets_datagrams() { [ "$(hk exec "$1" -- awk '$1 == "Udp:" && $3 ~ /^[0-9]/ { print $3 }' /proc/net/snmp)" -gt "${2:-0}" ]; }
wait_for 60 udp_pod first
check_equal "$(hk exec first -- cat /sys/class/net/eth0/mtu)" 1400
in_net 2 python3 -c 'import socket, time
client = socket.socket(type=socket.SOCK_DGRAM)
for _ in range(3000):
    client.sendto(b"x", ("10.99.0.1", 5000))
    time.sleep(0.1)' &
wait_for 60 gets_datagrams first
hk delete pod first --force --grace-period 0
udp_pod second
wait_for 60 gets_datagrams second 10
