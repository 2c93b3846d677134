# Scale to zero on three dual-stack nodes: every path to a Service wakes it, no access rule is bypassed, and partitions.
#
# Tier: long
# Areas: sleep, network
. "$ROOT/e2e/lib/vip.sh"
. "$ROOT/e2e/lib/zero.sh"
vip_begin 3
who_install "$(net_dir 1)" "$(net_dir 2)" "$(net_dir 3)"
net_spawn 1 --vip $VIP --load-balancer-pool 10.99.0.101-10.99.0.110
wait_for 180 api_at $VIP
vip_join 2
vip_join 3
k() { nk_inside "${AT:-1}" "$@"; }
client_of() { "$@" | cut -d' ' -f1; }
fetch_at() { in_net "$1" "${FETCH[@]}" "${@:2}"; }
{
    service web web '.spec |= . + {type: "NodePort", externalIPs: ["10.98.0.1"], ipFamilyPolicy: "RequireDualStack",
        ports: [.ports[0] + {nodePort: 30080}, {name: "udp", protocol: "UDP", port: 81, targetPort: 8081, nodePort: 30081}]}'
    service pool web '.spec += {type: "LoadBalancer", loadBalancerIP: "10.99.0.105", loadBalancerSourceRanges: ["10.99.0.254/32"]}'
    workload web '.spec.template.spec.nodeSelector["kubernetes.io/hostname"] = "node3"'
    service timer timer
    workload timer '.metadata.annotations["katena.io/idle-after"] = "8s" | .spec.template.spec.nodeSelector["kubernetes.io/hostname"] = "node1"'
} | k create -f -
k create ingress web --rule='web.test/*=web:80'
k run client --image katena.local/who:1 --overrides '{"spec": {"nodeName": "node3"}}' --command -- who-server 0
k wait --for=condition=Ready --timeout 180s pod/client
address=$(cluster_ip web)
# Another workload with a longer idle time shows that web would have fallen asleep.
idle_time_passes() { fetch_at 1 "$(cluster_ip timer)" && falls_asleep deploy/timer; }

echo "each path wakes it, and the pod sees the client"
ip route add 10.98.0.1 via 10.99.0.2
for pair in 10.98.0.1=10.99.0.254 10.99.0.1:30080=10.99.0.254 '[fd00:99::2]:30080=fd00:99::fe' 10.99.0.105=10.99.0.254; do
    falls_asleep deploy/web
    check_equal "$(client_of fetch "${pair%=*}")" "${pair#*=}"
done
falls_asleep deploy/web
check_equal "$(client_of k exec client -- wget -qO- "$address")" "$(k get pod client -o 'jsonpath={.status.podIP}')"
falls_asleep deploy/web
fetch_at 2 "[$(k get service web -o 'jsonpath={.spec.clusterIPs[1]}')]"
falls_asleep deploy/web
check_equal "$(hundred 10.99.0.2 -H 'Host: web.test')" 100

echo "a client's idle connection to the ingress does not keep it awake"
exec 3<>/dev/tcp/10.99.0.1/80
for _ in 1 2; do
    printf 'GET / HTTP/1.1\r\nHost: web.test\r\n\r\n' >&3
    check_contains "$(timeout 100 head -4 <&3)" "200 OK"
    falls_asleep deploy/web
done
check_equal "$(problems IngressUnavailable)" 0

echo "a single datagram is answered"
in_net 2 sh -c 'echo 6 >/proc/sys/net/netfilter/nf_conntrack_udp_timeout'
exec 3<>/dev/udp/10.99.0.2/30081
echo >&3
check_equal "$(client_of timeout 100 head -1 <&3)" 10.99.0.254
falls_asleep deploy/web

echo "a quiet connection at any node keeps it awake; one to the pod's address does not"
for i in 1 2; do
    exec 3<>"/dev/tcp/10.99.0.$i/30080"
    answer=$(ask_on 3)
    idle_time_passes
    check_equal "$(ask_on 3)" "${answer:?}"
done
pod=$(pods_of web .status.podIP)
ip route add "$pod" via 10.99.0.3
exec 3<>"/dev/tcp/$pod/8080"
falls_asleep deploy/web

echo "a client outside the source ranges does not wake it"
ip addr add 10.99.0.253/24 dev "$NET_SWITCH"
version() { k get deploy web -o 'jsonpath={.metadata.resourceVersion}'; }
before=$(version)
check_fails "(28)" fetch -m 3 --interface 10.99.0.253 10.99.0.105
check_equal "$(version)" "$before"

echo "a NetworkPolicy applies to a connection that was held"
k create -f - <<<'{"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "web"},
    "spec": {"podSelector": {"matchLabels": {"app": "web"}}, "ingress": [{"from": [{"ipBlock": {"cidr": "10.99.0.254/32"}}]}]}}'
"${FETCH[@]}" --interface 10.99.0.253 10.99.0.3:30080 >denied 2>&1 &
denied=$!
wait_contains 100 web pods_of web
fetch 10.99.0.3:30080
idle_time_passes
kill "$denied"
check_no_output cat denied
k delete networkpolicy web

echo "the queue's rule is restored with the others"
falls_asleep deploy/web
in_net 2 nft flush ruleset
wait_contains 120 "chain hold" in_net 2 nft list chains ip
fetch 10.99.0.2:30080

echo "a restarted node wakes it"
falls_asleep deploy/web
net_end 2 KILL
fetch 10.99.0.2:30080 &
waiting=$!
vip_restart 2
wait "$waiting"

echo "in a partition it wakes on the smaller side, and nothing falls asleep"
falls_asleep deploy/web
net_cut "1 2" "3"
exec 3<>/dev/tcp/10.99.0.3/30080
answer=$(ask_on 3)
fetch_at 1 "$(cluster_ip timer)"
wait_equal 120 NodeUnreachable sleep_reason deploy/timer
check_equal "$(pods_of timer .status.phase)" Running
net_heal
falls_asleep deploy/timer
idle_time_passes
check_equal "$(ask_on 3)" "${answer:?}"
check_no_output k get conflicts -A -o name
exec 3>&-
falls_asleep deploy/web
fetch 10.99.0.1:30080
