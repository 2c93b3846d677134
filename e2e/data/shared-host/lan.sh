#!/bin/sh -e
# What surrounds the host of e2e/lib/shared_host.sh, as network namespaces in its own machine. It runs early in each boot.
#
#   the host       eth0, which its own programs configure. DHCP gives it 10.99.0.1
#   node2          10.99.0.2, a second katena node
#   lan            the switch; 10.99.0.254, which is router, DHCP, DNS and client; 10.99.0.53, a second DNS server;
#                  198.51.100.1, which is beyond the router and has the far end of the WireGuard tunnel
ip netns add lan
ip netns add node2
ip -n lan -batch - <<COMMANDS
link set lo up
addr add 198.51.100.1/32 dev lo
link add switch address 02:00:00:00:00:fe up type bridge
addr add 10.99.0.254/24 dev switch
addr add 10.99.0.53/24 dev switch
link add port1 up master switch type veth peer name eth0 address 02:00:00:00:00:01 netns 1
link add port2 up master switch type veth peer name eth0 address 02:00:00:00:00:02 netns node2
link add vpn type wireguard
addr add 10.2.0.1/24 dev vpn
link set vpn up
COMMANDS
ip -n node2 -batch - <<COMMANDS
link set lo up
addr add 10.99.0.2/24 dev eth0
link set eth0 up
route add default via 10.99.0.254
COMMANDS

in_lan() { nsenter --net=/run/netns/lan "$@"; }
in_lan wg setconf vpn /test/vpn.conf
# Each server has an answer of its own for the names below lan.test, which shows whom the node has asked.
in_lan dnsmasq --conf-file=/dev/null --no-resolv --bind-interfaces --listen-address=10.99.0.254 --address=/lan.test/192.0.2.254 \
    --dhcp-range=10.99.0.0,static --dhcp-host=02:00:00:00:00:01,10.99.0.1 --dhcp-authoritative --no-ping --leasefile-ro \
    --pid-file= --log-facility=/run/dhcp.log
in_lan dnsmasq --conf-file=/dev/null --no-resolv --bind-interfaces --listen-address=10.99.0.53 --address=/lan.test/192.0.2.53 --pid-file=
in_lan /test/busybox httpd -p 198.51.100.1:80 -h /test/www
# A service of the host, for which no firewall has a rule.
/test/busybox httpd -p 0.0.0.0:9000 -h /test/www
