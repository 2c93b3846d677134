# Further pod ranges in a dual-stack cluster that 0.8.0 has created: routes, the tunnel, a host's firewall, masquerading,
# client addresses and NetworkPolicies. Each node has a range of its own, and node 3 is behind NAT.
#
# Tier: release
# Areas: network
# Tools: katena-0.8.0
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
net_begin 3
NET_OPTIONS=(--bind-address 0.0.0.0)
nkatena() { in_net 1 "$KATENA" "$@" --data-dir "$(net_dir 1)"; }
kc() { nk_inside 1 "$@"; }
run_pod() {
    wait_for 120 kc wait --for=condition=Ready "node/node$1"
    net_who_pod "pod$1" "$1" | sed 's/0.0.0.0:80/80/' | kc create -f -
    kc wait --for=condition=Ready "pod/pod$1" --timeout=120s
}
join() { net_spawn "$1" --join https://10.99.0.1:6443 --token "$(nkatena token create | tail -1)"; }
address() { kc get pod "pod$1" -o "jsonpath={.status.podIPs[$2].ip}"; }
plain() { sed 's/::ffff://; s/[][]//g'; }
fetch() { kc exec "pod$1" -- timeout 3 wget -qO- "http://$2/cgi-bin/who" | plain; }
net_behind_router 3
for i in 1 2 3; do
    mkdir -p "$(net_dir $i)/images"
    ln -s "$ROOT/build/images/busybox.tar" "$(net_dir $i)/images/"
    in_net $i ip addr add "fd99::$i/64" dev eth0 nodad
done
in_net 2 nft 'table inet host { chain forward { type filter hook forward priority 0; policy drop; }; }'

NET_PROGRAMS[1]=$(release_build "$RELEASE_EIGHTH")
net_node_start 1 --cluster-cidr 10.42.0.0/24,fd00:42::/56
run_pod 1
net_end 1 TERM
NET_PROGRAMS=()
net_node_start 1 --cluster-cidr 10.42.0.0/24,fd00:42::/56
wait_for 60 nkatena upgrade finish
check_fails "each IP family" nkatena pod-range add 10.44.0.0/24
nkatena pod-range add 10.44.0.0/24,fd00:44::/56
wait_contains 60 10.44.0.0/24 in_net 1 nft list ruleset
join 2
run_pod 2

echo "a node finds no pod CIDR, until a range is added that is adjacent to another"
join 3
wait_for 120 grep -q "katena pod-range add" "$TEST_DIR/node3.log"
net_end 3 TERM
wait_contains 60 'PodRangesFull"} 1' kc get --raw '/metrics?troubles=true' # retired-words: allow
nkatena pod-range add 10.44.1.0/24,fd00:45::/56
for i in 1 2; do wait_contains 60 fd00:45::/56 in_net $i nft list ruleset; done
net_spawn 3
wait_for 120 kc wait --for=jsonpath='{.spec.podCIDRs[1]}'=fd00:45::/64 node/node3
run_pod 3
for from in 1 2 3; do
    to=$((from % 3 + 1))
    wait_equal 60 "$(address $from 0)" fetch $from "$(address $to 0)"
    wait_equal 60 "$(address $from 1)" fetch $from "[$(address $to 1)]"
done

echo "traffic that leaves the cluster is masqueraded, and clients keep their addresses"
python3 -u -m http.server --bind 10.99.0.254 8080 >outside.log 2>&1 &
outside=$!
wait_for 60 kc exec pod2 -- timeout 3 wget -qO- http://10.99.0.254:8080/
kill $outside
check_contains "$(cat outside.log)" "10.99.0.2 - -"
through_node1() { curl -s -m 3 --noproxy '*' "http://10.99.0.1:3008$1/cgi-bin/who" | plain; }
for i in 2 3; do
    kc create service nodeport pod$i --tcp 80 --node-port 3008$i
    wait_equal 60 10.99.0.254 through_node1 $i
done

echo "a NetworkPolicy selects pods of other ranges"
kc create -f - <<YAML
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: only-pod2}
spec:
  podSelector: {matchLabels: {app: pod1}}
  ingress: [{from: [{podSelector: {matchLabels: {app: pod2}}}]}]
YAML
is_blocked() { kc exec pod3 -- sh -c "! timeout 3 wget -qO- http://$(address 1 0)/cgi-bin/who"; }
wait_for 60 is_blocked
wait_equal 60 "$(address 2 0)" fetch 2 "$(address 1 0)"
check_equal "$(kc get pods -o 'jsonpath={..restartCount}')" "0 0 0"

echo "a connection through the node port of a deleted Service is reset when its pod's node goes silent"
in_net 1 timeout 240 bash -c 'exec </dev/tcp/10.99.0.1/30082; echo connected; cat' >client.log 2>&1 &
wait_for 60 grep -q connected client.log
kc delete service pod2
in_net 2 nft 'table inet silent {
    chain in { type filter hook prerouting priority 0; policy drop; }
    chain out { type filter hook postrouting priority 0; policy drop; }
}'
wait_for 120 grep -q "Connection reset" client.log
