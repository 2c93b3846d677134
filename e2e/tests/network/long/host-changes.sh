# A seed draws changes of the hosts of two servers and an agent. Within 30 seconds of each, a fixed matrix of connections
# works again, or the Node's condition names the cause. STEPS is the number of changes, and CHANGES names them instead.
#
# Tier: long
# Areas: network
# shellcheck disable=SC2317 # the changes are called by their names
. "$ROOT/e2e/lib/hosts.sh"
SEED=${SEED:-$RANDOM}
echo "seed $SEED"
RANDOM=$SEED
LIMIT=30 CHANGES=${CHANGES:-}

net_begin 4
for i in 1 2 3 4; do net_ip $i addr add "fd00:99::$i/64" dev eth0 nodad; done
net_ip 4 addr add 10.99.0.44/24 dev eth0
for address in 10.99.0.4 10.99.0.44; do in_net 4 python3 "$ROOT/e2e/fakes/any_name_dns.py" $address & done
for i in 1 2 3; do echo 'nameserver 10.99.0.4' >"resolv$i"; done
host_begin_cluster 1 --cluster-cidr 10.42.0.0/16,fd00:42::/56 --resolv-conf "$PWD/resolv1"
host_join server 2 --resolv-conf "$PWD/resolv2"
host_join agent 3 --resolv-conf "$PWD/resolv3"
for i in 1 2 3; do
    host_pod "p$i" $i 8123
    hk expose pod "p$i" --name "s$i" --port "808$i" --target-port 80 --type LoadBalancer
done
hk create ingress shop --rule 'shop.test/*=s3:8083'
mapfile -t pods < <(hk get pods -o json | jq -r '.items[].status.podIPs[].ip')

from_pod() {
    # shellcheck disable=SC2016 # of the pod's shell
    hk exec "p$1" -- sh -ec 'ask() { timeout 2 wget -qO /dev/null "http://$1/cgi-bin/who" || { echo "no answer from $1"; exit 1; }; }
        nslookup -timeout=1 -type=a "$0.outside.test." | grep -q 192.0.2.1 || { echo "no external name"; exit 1; }
        nc -w 2 10.43.0.1 443 -e true || { echo "no API"; exit 1; }
        for target in s1:8081 s2:8082 s3:8083; do ask "$target"; done
        for ip; do ping -c 1 -W 2 "$ip" >/dev/null || { echo "no answer from $ip"; exit 1; }; done' "n$SRANDOM" "${pods[@]}"
}

# A load balancer shows the client's address at every node, so its replies have to take the way back.
from_outside() {
    local port
    for port in 8081 8082 8083 8123; do
        [ "$(host_asks 4 "10.99.0.$1:$port")" = 10.99.0.4 ] || { echo "no answer at 10.99.0.$1:$port"; return 1; }
    done
    [ "$1" = 3 ] || host_asks 4 "10.99.0.$1" -H Host:shop.test || { echo "no ingress at 10.99.0.$1"; return 1; }
}

from_host() { in_net "$1" curl -ks -m 2 --noproxy '*' -o /dev/null https://10.43.0.1/ || { echo "no API for host $1"; return 1; }; }

matrix() {
    local i
    for i in 1 2 3; do from_outside $i && from_pod $i && from_host $i || return; done
}

bridge_of() { net_ip "$1" -o link show type bridge | grep -o 'katena[0-9a-f]*'; }
table_of() { in_net "$1" nft list tables ip | grep -o 'katena-[0-9a-f]*$'; }
batch() { printf '%s\n' "${@:2}" | in_net "$1" ip -batch -; }

# ---- what the node repairs. Each takes the number of a node ----

flush_ruleset() { in_net "$1" nft flush ruleset; }
flush_own_table() { in_net "$1" nft flush table ip "$(table_of "$1")"; }
flush_own_chain() { in_net "$1" nft flush chain ip "$(table_of "$1")" services; }
flush_nat() { in_net "$1" iptables -t nat -F; }
flush_filter() { host_deny_by_default "$1" && wait_for $LIMIT matrix && in_net "$1" iptables -F "$(table_of "$1")-in"; }
reload_firewall() { host_deny_by_default "$1"; }
reload_legacy_firewall() { host_deny_by_default "$1" iptables-legacy; }

# The saved rules are those of an earlier pod.
load_saved_rules() {
    in_net "$1" iptables-save >saved.iptables
    { echo "delete table ip $(table_of "$1")" && in_net "$1" nft list table ip "$(table_of "$1")"; } >saved.nft
    hk delete pod "p$1"
    host_pod "p$1" "$1" 8123
    mapfile -t pods < <(hk get pods -o json | jq -r '.items[].status.podIPs[].ip')
    wait_for $LIMIT matrix
    in_net "$1" iptables-restore saved.iptables
    in_net "$1" nft -f saved.nft
}

harden() {
    in_net "$1" sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.all.forwarding=0 net.ipv4.conf.all.rp_filter=1 \
        net.ipv4.conf.eth0.src_valid_mark=0 net.bridge.bridge-nf-call-iptables=0
}

flush_routes() { batch "$1" 'route flush table all proto 107' && net_ip "$1" -6 route flush table all proto 107; }
flush_rules() { while net_ip "$1" rule del protocol 107 2>/dev/null; do :; done; }
lose_bridge_address() { net_ip "$1" addr flush dev "$(bridge_of "$1")" scope global; }
bridge_down() { net_ip "$1" link set "$(bridge_of "$1")" down; }
delete_bridge() { net_ip "$1" link del "$(bridge_of "$1")"; }

change_mac() {
    net_ip "$1" link set eth0 address "$(printf '02:00:00:00:%02x:%02x' "$1" $((RANDOM % 256)))"
    for i in 1 2 3 4; do net_ip $i neigh flush all; done
}

# The host has a VPN, loses its LAN while the switch reboots, and gets its router last.
switch_reboots() {
    batch "$1" 'tuntap add vpn0 mode tun' "addr add 100.64.0.$1/32 dev vpn0" 'link set vpn0 up' 'addr flush dev eth0 scope global'
    wait_contains 60 "changed to 100.64.0.$1" tail -n 40 "node$1.log"
    batch "$1" "addr add 10.99.0.$1/24 dev eth0" "addr add fd00:99::$1/64 dev eth0 nodad" 'route add default via 10.99.0.254'
    undo="net_ip $1 link del vpn0"
}

add_network() {
    batch "$1" 'link add lan2 type veth peer name lan2p' "addr add 192.168.7.$1/24 dev lan2" 'link set lan2 up'
    undo="net_ip $1 link del lan2"
}

wg_quick() {
    batch "$1" 'tuntap add wg0 mode tun' 'addr add 10.2.0.2/32 dev wg0' 'link set wg0 up' 'route add default dev wg0 table 51820' \
        'rule add not fwmark 51820 table 51820' 'rule add table main suppress_prefixlength 0'
    in_net "$1" nft 'table ip wg-quick-wg0 { chain preraw { type filter hook prerouting priority -300;
        iifname != "wg0" ip daddr 10.2.0.2 fib saddr type != local drop; }; }'
    undo="batch $1 'rule del table 51820' 'rule del table main suppress_prefixlength 0' 'link del wg0'; in_net $1 nft delete table wg-quick-wg0"
}

new_resolver() {
    local old new=10.99.0.44
    old=$(cut -d ' ' -f 2 "resolv$1")
    [ "$old" = 10.99.0.4 ] || new=10.99.0.4
    in_net 4 nft "table ip dns$1; delete table ip dns$1; table ip dns$1 { chain in { type filter hook input priority 0;
        ip saddr 10.99.0.$1 ip daddr $old udp dport 53 drop; }; }"
    echo "nameserver $new" >resolv.new && mv resolv.new "resolv$1"
}

# ---- what only the administrator can repair. Each sets the text that the fault has to contain ----

drop_rule() {
    in_net "$1" nft 'table inet guard { chain fwd0 { type filter hook forward priority -5; ip saddr 10.0.0.0/8 ct state new drop; }; }'
    cause='nft -a list chain inet guard fwd0' undo="in_net $1 nft delete table inet guard"
}

reject_dns() {
    in_net "$1" iptables -I INPUT -i "$(bridge_of "$1")" -p udp -j REJECT
    cause='the cluster DNS (10.43.0.10:53): the rule with handle' undo="in_net $1 iptables -D INPUT -i $(bridge_of "$1") -p udp -j REJECT"
}

vpn_takes_pods() {
    batch "$1" 'tuntap add corp0 mode tun' 'link set corp0 up' 'route add 10.32.0.0/12 dev corp0 table 52' 'rule add pref 5270 table 52'
    cause='to the interface corp0' undo="batch $1 'rule del pref 5270' 'link del corp0'"
}

overlap() {
    net_ip "$1" addr add 10.43.200.1/24 dev eth0
    cause='10.43.200.0/24 (interface eth0) overlaps' undo="net_ip $1 addr del 10.43.200.1/24 dev eth0"
}

all=(flush_ruleset flush_own_table flush_own_chain flush_nat flush_filter reload_firewall reload_legacy_firewall load_saved_rules
    harden flush_routes flush_rules lose_bridge_address bridge_down delete_bridge change_mac switch_reboots add_network wg_quick
    new_resolver drop_rule reject_dns vpn_takes_pods overlap)
read -r -a changes <<<"${CHANGES:-}"
for ((step = 0; step < ${STEPS:-25} && ! ${#CHANGES}; step++)); do changes+=("${all[RANDOM % ${#all[@]}]}"); done

wait_for 120 matrix
for change in "${changes[@]}"; do
    node=$((RANDOM % 3 + 1)) cause='' undo=''
    "$change" $node >/dev/null
    began=$SECONDS
    if [ -n "$cause" ]; then wait_contains $LIMIT "$cause" network_fault $node; else wait_for $LIMIT matrix; fi
    echo "$change on node $node: $((SECONDS - began)) s"
    eval "$undo"
    wait_for $LIMIT matrix
    wait_equal 60 '' network_faults
done
check_equal "$(hk get pods -o 'jsonpath={..restartCount}')" '0 0 0'
