# Two nodes behind two routers, both at 192.168.1.10, and a third that both reach: their pods, a client of one,
# logs and exec.
#
# Tier: full
# Areas: network
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
net_node_start 1
NET_OPTIONS=(--bind-address 0.0.0.0)
for i in 2 3; do
    net_behind_router "$i"
    in_net "$i" sh -c 'echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter'
    mkdir -p "$(net_dir "$i")/images"
    cp "$ROOT"/build/images/busybox*.tar "$(net_dir "$i")/images/"
    net_spawn_member "$i"
    wait_for 60 nk 1 wait --for=condition=Ready node "node$i"
    net_who_pod "pod$i" "$i" | nk 1 create -f -
done
nk 1 create service nodeport pod3 --tcp 80 --node-port 30080
nk 1 wait --for=condition=Ready pod --all --timeout=120s

wait_equal 60 "pod3 serves" nk_inside 2 logs pod3
own=$(nk 1 get pod pod2 -o 'jsonpath={.status.podIP}')
fetch() { nk 1 exec pod2 -- timeout 5 wget -qO- http://pod3/cgi-bin/who; }
wait_equal 60 "$own" fetch
outside() { in_net router2 curl -s -m 20 --noproxy '*' "http://192.168.1.10:30080/$1"; }
wait_equal 30 192.168.1.1 outside cgi-bin/who # which is also the address of the other node's router
wait_equal 30 ok nk 1 get --raw /api/v1/nodes/node3/proxy/healthz

echo "more than fits a window: in by exec, over to the other pod, and out"
head -c 1500000 /dev/urandom >sent
round() {
    nk_inside 2 exec -i pod3 -- sh -c 'cat >/www/file' <sent &&
        nk_inside 3 exec pod2 -- timeout 30 wget -qO- http://pod3/file | cmp - sent
}
wait_for 60 round
echo "and to a client behind a narrow link, of which the pod has to learn"
in_net 2 ip route add 192.168.1.1 dev eth0 mtu 1300
download() { outside file | cmp - sent; }
wait_for 60 download

echo "the node between them ends, and comes back"
net_end 1 KILL
net_node_start 1 --bind-address 10.99.0.1 --control-plane-only
wait_equal 60 "$own" fetch

net_end 2 TERM
check_contains "$(in_net 2 ip route show proto 107)" "dev katenat"
in_net 2 "$KATENA" server --cleanup --data-dir "$(net_dir 2)"
check_output_lacks katenat in_net 2 ip link
