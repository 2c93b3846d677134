# Both address families, IPv6 first. Two neighbours move at once; then one moves on behind a router, where their pods
# meet through the tunnel, also after a restart and under a policy; then it comes back. Wherever it is, its pod sees
# the address of a client that asks the other node; beside an older release it may see that node's, but it answers.
# Between neighbours a pod in the host's network sees it, too, if its Service asks for that.
#
# Tier: release
# Areas: network
# Tools: katena-masquerading
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
older=$(release_build "$RELEASE_MASQUERADING")
NET_OPTIONS=(--bind-address ::)
net_begin 2
forwarding=/proc/sys/net/ipv6/conf/all/forwarding
trap 'net_finish; echo 0 >$forwarding' EXIT
echo 1 >$forwarding
for network in 97 98 99; do ip addr add "fd00:$network::fe/64" dev "$NET_SWITCH" nodad; done
# move I NETWORK
move() {
    printf '%s\n' "addr flush dev eth0 scope global" "addr add fd00:$2::$1/64 dev eth0 nodad" \
        "route replace ::/0 via fd00:$2::fe" | in_net "$1" ip -6 -batch -
}
for i in 1 2; do
    in_net "$i" sh -c 'echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad'
    move "$i" 99
    mkdir -p "$(net_dir "$i")/images"
    cp "$ROOT"/build/images/busybox*.tar "$(net_dir "$i")/images/"
done
# A majority by the witness, or consistency among two servers, would raise the feature level, and keep the older release out.
net_node_start 1 --partition-witness none --cluster-cidr fd00:42::/56,10.42.0.0/16
in_net 1 "$KATENA" partition consistency off --data-dir "$(net_dir 1)"
net_spawn 2 --join 'https://[fd00:99::1]:6443' --token "$(in_net 1 "$KATENA" token create --data-dir "$(net_dir 1)" | tail -1)"
wait_for 60 nk_inside 1 wait --for=condition=Ready node node1 node2
for i in 1 2; do net_who_pod "pod$i" "$i"; done | sed 's/0.0.0.0:80/80/' | nk_inside 1 create -f -
nk_inside 1 wait --for=condition=Ready pod --all --timeout=120s
fetch() { nk_inside 2 exec pod1 -- timeout 2 wget -qO- "http://$1/cgi-bin/who"; }
goes() { in_net 1 ip -6 route show proto 107 | grep "$1"; }
pods_meet() {
    wait_equal 60 "[fd00:42::2]" fetch '[fd00:42:0:1::2]'
    wait_equal 60 "[::ffff:10.42.0.2]" fetch 10.42.1.2
}
nk_inside 1 create -f - <<'Y'
{apiVersion: v1, kind: Service, metadata: {name: who}, spec: {type: NodePort, ipFamilyPolicy: RequireDualStack,
 externalIPs: ["fd00:7::7", 10.7.0.7], selector: {app: pod2}, ports: [{port: 8000, targetPort: 80, nodePort: 30080}]}}
Y
ip route add fd00:7::7 via fd00:98::1 src fd00:98::fe
ip route add 10.7.0.7 via 10.99.0.1
seen_at() {
    local url
    for url in "$@"; do curl -gs -m 2 --noproxy '*' "http://$url/cgi-bin/who"; done | sed 's/[][]//g; s/^::ffff://' | xargs
}
seen_by() { seen_at '[fd00:98::1]:30080' '[fd00:7::7]:8000' 10.99.0.1:30080 10.7.0.7:8000; }
client='fd00:98::fe fd00:98::fe 10.99.0.254 10.99.0.254'
answered() { seen_by | grep -Fx -e "$client" -e 'fd00:42:: fd00:42:: 10.42.0.0 10.42.0.0'; }
# runs I PROGRAM
runs() {
    net_end "$1" TERM
    NET_PROGRAMS[$1]=$2
    net_node_start "$1"
}

for i in 1 2; do move "$i" 98; done
wait_for 60 goes "via fd00:98::2"
pods_meet
wait_equal 60 "$client" seen_by

move 2 97
wait_for 60 goes "dev katenat"
pods_meet
wait_for 30 in_net 1 curl -gsf -m 5 --noproxy '*' 'http://[fd00:42:0:1::2]/cgi-bin/who'
check_output_lacks "fd00:97::2 . 6443" in_net 1 nft list ruleset
nk_inside 2 exec pod1 -- timeout 30 nc kubernetes 443 </dev/null
net_end 2 KILL
net_node_start 2
pods_meet
wait_equal 60 "$client" seen_by
for i in 1 2; do
    runs "$i" "$older"
    wait_for 60 answered
    runs "$i" "$KATENA"
    wait_equal 60 "$client" seen_by
done
echo '{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "closed"}}' | nk_inside 1 create -f -
wait_for 30 eval '! fetch 10.42.1.2'
nk_inside 1 delete networkpolicy closed

move 2 98
wait_for 60 goes "via fd00:98::2"
pods_meet
wait_equal 60 "$client" seen_by
check_output_lacks katenat in_net 1 ip link

net_who_pod host 2 | sed 's/0.0.0.0:80/8080/; s/^spec:/&\n  hostNetwork: true/' | nk_inside 1 create -f -
nk_inside 1 create -f - <<'Y'
{apiVersion: v1, kind: Service, metadata: {name: host}, spec: {type: NodePort, ipFamilyPolicy: RequireDualStack,
 selector: {app: host}, ports: [{port: 8080, nodePort: 30081}]}}
Y
host_sees() { wait_equal 60 "$1" seen_at '[fd00:98::1]:30081' 10.99.0.1:30081; }
host_sees 'fd00:98::1 10.99.0.1'
nk_inside 1 annotate service host katena.io/masquerade=false
host_sees 'fd00:98::fe 10.99.0.254'
runs 2 "$older"
host_sees 'fd00:98::1 10.99.0.1'
wait_equal 60 "$client" seen_by
