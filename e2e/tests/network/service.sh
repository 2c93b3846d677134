# A Service is reached by its cluster IP from the host and from a pod; endpoints follow the pods.
#
# Tier: ci
# Areas: network
# Variants: agent, tsan
k create deployment web --image=katena.local/nginx:1 --replicas=2 --port=80
k expose deployment web --port=8080 --target-port=80
k rollout status deployment/web --timeout=60s
ip=$(k get service web -o 'jsonpath={.spec.clusterIP}')
wait_for 15 sh -c "$KUBECTL -n $NS get endpoints web | grep -q ':80,'"
wait_for 15 curl -sf --max-time 2 "http://$ip:8080/"
check_contains "$(curl -s "http://$ip:8080/")" "Hello from a pod"
check_equal "$(cat /proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close_wait)" 3600
k run client --image=katena.local/busybox:1 --restart=Never --command -- sleep 300
k wait --for=condition=Ready pod/client --timeout=60s
check_contains "$(k exec client -- wget -qO- "http://$ip:8080/")" "Hello from a pod"
check_equal "$(k get endpointslices -l kubernetes.io/service-name=web -o 'jsonpath={.items[0].endpoints[*].conditions.ready}')" "true true"
# A Service does not get a server's own ports.
if [ "$E2E_ROLE" = server ]; then
    k create service clusterip grab --tcp="$E2E_PORT,$((E2E_PORT + 1))"
    k patch service grab -p '{"spec": {"externalIPs": ["192.0.2.1"]}}'
    wait_contains 60 "is in use by katena itself (api), and is not routed to this Service (2 conflicts in all)" k describe service grab
    curl -ksf --noproxy '*' --max-time 30 "https://192.0.2.1:$E2E_PORT/readyz"
    k delete service grab
fi
k scale deployment web --replicas=0
wait_equal 30 "" k get endpointslices -l kubernetes.io/service-name=web -o 'jsonpath={.items[*].endpoints[*].addresses}'
wait_for 10 sh -c "! curl -sf --max-time 1 http://$ip:8080/"

# A client outside of the cluster comes by a node port, and the pod sees its address unless the Service says otherwise.
ip netns add visitor
trap 'ip netns del visitor' EXIT
ip link add visitor0 type veth peer name eth0 netns visitor
ip addr add 203.0.113.1/24 dev visitor0
ip link set visitor0 up
ip -n visitor addr add 203.0.113.2/24 dev eth0
ip -n visitor link set eth0 up
ip -n visitor route add default via 203.0.113.1
k run who --image=katena.local/busybox:1 --port=80 --command -- sh -c '
    mkdir -p /www/cgi-bin
    printf "#!/bin/sh\nprintf \"Content-Type: text/plain\\n\\n\"\necho \$REMOTE_ADDR\n" >/www/cgi-bin/who
    chmod +x /www/cgi-bin/who
    exec httpd -f -p 80 -h /www'
k expose pod who --type=NodePort
port=$(k get service who -o 'jsonpath={.spec.ports[0].nodePort}')
visit() {
    ip netns exec visitor curl -s --max-time 2 "http://203.0.113.1:$port/cgi-bin/who" | sed 's/[][]//g; s/^::ffff://' | grep .
}
hidden() { visit | grep -vxF 203.0.113.2; }
wait_equal 30 203.0.113.2 visit
k annotate service who katena.io/masquerade=true
wait_for 30 hidden
# The host itself comes by its loopback address, too. That opens no way for others to what listens there.
wait_for 10 curl -sf --max-time 2 "http://127.0.0.1:$port/cgi-bin/who"
ip netns exec visitor sh -c 'echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet'
ip -n visitor route add 127.0.0.1 via 203.0.113.1
if ip netns exec visitor curl -ksf --max-time 2 "https://127.0.0.1:$E2E_PORT/readyz"; then fail "loopback is open to others"; fi
k patch service who -p '{"spec": {"externalTrafficPolicy": "Local"}}'
wait_equal 15 203.0.113.2 visit
k delete pod who client --grace-period=0 --force
