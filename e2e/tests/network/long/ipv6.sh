# A host without any address of IPv4 but the loopback's: pods, names, ports of the host, ingress and load balancer.
#
# Tier: long
# Areas: network
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=(--bind-address :: --node-ip fd00:99::1 --node-external-ip fd00:98::1)
net_begin 1
ip addr add fd00:99::fe/64 dev "$NET_SWITCH" nodad
in_net 1 ip -4 addr flush dev eth0
in_net 1 ip addr add fd00:99::1/64 dev eth0 nodad
in_net 1 ip route add ::/0 via fd00:99::fe
net_node_prepare 1
net_spawn 1
n() { in_net 1 "$KUBECTL" --kubeconfig "$(net_config 1)" "$@"; }
wait_for 60 n wait --for=condition=Ready node/node1

n apply -f - <<'YAML'
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  containers:
  - name: c
    image: katena.local/busybox:1
    env: [{name: IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}]
    command: [sh, -c, 'echo $IP >/tmp/index.html; exec httpd -f -p 8080 -h /tmp']
    ports: [{containerPort: 8080, hostPort: 8001}]
    readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
YAML
net_enter 1
"${ENTER[@]}" python3 -m http.server --bind fd00:99::1 8002 >/dev/null 2>&1 &
hidden=$!
wait_for 30 curl -gs -m 2 --noproxy '*' 'http://[fd00:99::1]:8002/'
n create service loadbalancer web --tcp=8002:8080
n create ingress web --rule='/*=web:8002'
n wait --for=condition=Ready pod/web --timeout=120s
wait_equal 30 fd00:98::1 n get service web -o 'jsonpath={.status.loadBalancer.ingress[*].ip}'
for port in 8001 8002 80 "$(n get service web -o 'jsonpath={.spec.ports[0].nodePort}')"; do
    wait_equal 30 fd00:42::2 curl -gs -m 2 --noproxy '*' "http://[fd00:99::1]:$port/"
done
wait_equal 30 fd00:42::2 n exec web -- wget -qO- http://web.default:8002/
check_equal "$(n get --raw /api/v1/namespaces/default/services/web:8002/proxy/)" fd00:42::2
check_contains "$(n exec web -- env)" 'KUBERNETES_PORT=tcp://[fd00:43::1]:443'
wait_for 30 grep "port 8002 of this node is routed to the Service default/web, and not to python" node1.log
kill "$hidden"

echo "the host reaches Services without a default route, too"
in_net 1 ip route del ::/0
wait_equal 30 fd00:42::2 in_net 1 curl -gs -m 2 --noproxy '*' "http://[$(n get service web -o 'jsonpath={.spec.clusterIP}')]:8002/"
net_end 1 TERM
net_spawn 1
wait_equal 60 fd00:42::2 n get --raw /api/v1/namespaces/default/services/web:8002/proxy/
check_equal "$(in_net 1 ip -6 rule | grep -c "proto 107")" 1
net_end 1 TERM
in_net 1 "$KATENA" server --cleanup --data-dir "$(net_dir 1)"
check_output_lacks "proto 107" in_net 1 sh -c 'ip -6 rule; ip -6 route show table all'
