# Two nodes with both address families, IPv6 first: joining, pods, names, the API, a load balancer whose pod sees the
# client through the other node, and a policy that holds from a pod's first packet on.
#
# Tier: full
# Areas: network
# Variants: agent
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
NET_OPTIONS=(--bind-address ::)
net_begin 2
ip addr add fd00:99::fe/64 dev "$NET_SWITCH" nodad
for i in 1 2; do
    in_net "$i" sh -c 'echo 0 >/proc/sys/net/ipv6/conf/default/accept_dad'
    in_net "$i" ip addr add "fd00:99::$i/64" dev eth0 nodad
    in_net "$i" ip route add ::/0 via fd00:99::fe
    mkdir -p "$(net_dir "$i")/images"
    cp "$ROOT"/build/images/busybox*.tar "$(net_dir "$i")/images/"
done
n() { in_net 1 "$KUBECTL" --kubeconfig "$(net_config 1)" "$@"; }
net_node_start 1 --cluster-cidr fd00:42::/56,10.42.0.0/16
net_spawn 2 --join 'https://[fd00:99::1]:6443' --token "$(in_net 1 "$KATENA" token create --data-dir "$(net_dir 1)" | tail -1)"
wait_equal 60 "fd00:42:0:1::/64 10.42.1.0/24 fd00:99::2 10.99.0.2 node2" \
    n get node node2 -o 'jsonpath={.spec.podCIDRs[*]} {.status.addresses[*].address}'

n apply -f - <<'YAML'
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: client}
spec:
  podSelector: {matchLabels: {app: client}}
  egress:
  - to: [{podSelector: {matchLabels: {app: who}}}]
    ports: [{port: http}]
  - to: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: kube-system}}}]
    ports: [{port: 53, protocol: UDP}]
---
apiVersion: v1
kind: Service
metadata: {name: who}
spec: {type: LoadBalancer, ipFamilyPolicy: RequireDualStack, selector: {app: who}, ports: [{port: 8000, targetPort: http}]}
---
apiVersion: v1
kind: Pod
metadata: {name: who, labels: {app: who}}
spec:
  nodeName: node2
  containers:
  - name: c
    image: katena.local/busybox:1
    ports: [{name: http, containerPort: 80}]
    readinessProbe: {httpGet: {port: http, path: /cgi-bin/who}, periodSeconds: 1, timeoutSeconds: 30}
    command:
    - sh
    - -c
    - |
      mkdir -p /www/cgi-bin
      printf '#!/bin/sh\nprintf "Content-Type: text/plain\\n\\n"\necho $REMOTE_ADDR\n' >/www/cgi-bin/who
      chmod +x /www/cgi-bin/who
      exec httpd -f -p 80 -h /www
---
apiVersion: v1
kind: Pod
metadata: {name: client, labels: {app: client}}
spec:
  nodeName: node1
  containers:
  - name: c
    image: katena.local/busybox:1
    command: [sh, -c, 'exec 2>/dev/null; timeout 1 nc 10.99.0.1 6443 </dev/null && echo open || echo closed; exec sleep 600']
YAML
n wait --for=condition=Ready pod --all --timeout=120s
wait_equal 30 closed n logs client
plain() { sed 's/[][]//g; s/^::ffff://'; }
from_pod() { n exec client -- timeout 5 wget -qO- "http://$1:8000/cgi-bin/who" | plain; }
from_outside() { curl -gs -m 5 --noproxy '*' "http://$1:8000/cgi-bin/who" | plain; }
read -r six four <<<"$(n get service who -o 'jsonpath={.spec.clusterIPs[*]}')"
check_equal "$(n get pod client -o 'jsonpath={.status.podIPs[*].ip} {.status.hostIPs[*].ip}')" "fd00:42::2 10.42.0.2 fd00:99::1 10.99.0.1"
wait_equal 30 fd00:42::2 from_pod "[$six]"
wait_equal 30 10.42.0.2 from_pod "$four"
names=$(n exec client -- nslookup who.default.svc.cluster.local)
check_contains "$names" "$six"
check_contains "$names" "$four"
n exec who -- timeout 30 nc kubernetes 443 </dev/null
n config view --raw -o 'jsonpath={.clusters[0].cluster.certificate-authority-data}' | base64 -d >ca.crt
in_net 2 curl -gsf --noproxy '*' --cacert ca.crt 'https://[fd00:43::1]/livez'

balancers() { n get service who -o 'jsonpath={.status.loadBalancer.ingress[*].ip}'; }
wait_equal 30 "fd00:99::1 fd00:99::2 10.99.0.1 10.99.0.2" balancers
wait_equal 30 fd00:99::fe from_outside '[fd00:99::1]'
wait_equal 30 10.99.0.254 from_outside 10.99.0.1

echo "without policies and load balancer, then without the pods' network"
net_end 1 TERM
net_node_start 1 --disable policy,loadbalancer
wait_equal 60 "fd00:99::2 10.99.0.2" balancers
wait_for 30 n exec client -- timeout 5 nc 10.99.0.1 6443
net_end 1 TERM
net_node_start 1 --disable network
wait_equal 60 "" in_net 1 sh -c 'ip route show table all proto 107; ip link show type bridge'
net_end 2 TERM
in_net 2 "$KATENA" server --cleanup --data-dir "$(net_dir 2)"
check_no_output in_net 2 sh -c 'ip route show table all proto 107; (ip rule; ip -6 rule; nft list tables) | grep "fwmark\|proto 107\|katena" || true'
