# Services of type LoadBalancer get floating addresses from a pool, at which only their own ports are open.
#
# Tier: full
# Areas: network
. "$ROOT/e2e/lib/vip.sh"
vip_begin 2
check_fails "contains the gateway" in_net 1 "$KATENA" server --data-dir refused --control-plane-only --load-balancer-pool 10.99.0.0/24
check_fails "FIRST-LAST" "$KATENA" server --data-dir refused --load-balancer-pool 10.99.0.9-10.99.0.8
for i in 1 2; do
    # A new network namespace inherits this setting from the host.
    in_net "$i" sh -c 'echo 0 >/proc/sys/net/ipv4/ip_forward'
    mkdir -p "$(net_dir "$i")/images"
    ln -s "$ROOT/build/images/busybox.tar" "$(net_dir "$i")/images/"
done
foreign=("$VIP/32" fd00:99::201/128)
for address in "${foreign[@]}"; do ip addr add "$address" dev "$NET_SWITCH" nodad 2>/dev/null; done
net_spawn 1 --vip $VIP --load-balancer-pool "$VIP-10.99.0.110,fd00:99::200/120"

echo "an address that another host has is taken only when that has released it"
wait_for 120 grep "$VIP is in use by the host with the MAC address 02:00:00:00:00:fe" node1.log
check_output_lacks "this node holds" cat node1.log
ip addr del "${foreign[0]}" dev "$NET_SWITCH"
wait_for 120 api_at $VIP
vip_join 2
n() { nk_inside 2 "$@"; }
wait_for 60 n get serviceaccount default
net_who_pod who 2 | sed 's/-p 0.0.0.0:80/-p 80/' | n create -f -
n run host --image=katena.local/busybox:1 --overrides='{"spec": {"nodeName": "node2", "containers": [{"name": "c",
    "image": "katena.local/busybox:1", "command": ["httpd", "-f", "-p", "80", "-h", "/etc"],
    "ports": [{"containerPort": 80, "hostPort": 8000}, {"containerPort": 80, "hostPort": 8080}]}]}}'
n create -f - <<'YAML'
apiVersion: v1
kind: Service
metadata: {name: any}
spec: {type: LoadBalancer, ipFamilyPolicy: RequireDualStack, selector: {app: who}, ports: [{port: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: local, annotations: {metallb.io/loadBalancerIPs: 10.99.0.105}}
spec: {type: LoadBalancer, externalTrafficPolicy: Local, selector: {app: who},
  ports: [{name: api, port: 6443, targetPort: 80}, {name: host, port: 8000, targetPort: 80}]}
---
apiVersion: v1
kind: Service
metadata: {name: greedy}
spec: {type: LoadBalancer, loadBalancerIP: 10.99.0.100, externalIPs: [10.99.0.101], ports: [{port: 80}]}
YAML
addresses() { n get service "$1" -o 'jsonpath={.status.loadBalancer.ingress[*].ip}'; }
ask() { curl -gsf -m 2 --noproxy '*' "http://$1/cgi-bin/who"; }
wait_equal 60 "10.99.0.101 fd00:99::201" addresses any
wait_for 60 grep "fd00:99::201 is in use by the host with the MAC address 02:00:00:00:00:fe" node1.log node2.log
ip addr del "${foreign[1]}" dev "$NET_SWITCH"
wait_contains 120 10.99.0.254 ask 10.99.0.101
wait_contains 60 10.99.0.254 ask 10.99.0.105:6443
check_equal "$(holders 10.99.0.105)" 2
wait_contains 60 "10.99.0.100 is the cluster's virtual IP" n events --for service/greedy
wait_contains 60 "another Service's address" n events --for service/greedy

echo "neither the API, nor the ingress, nor a hostPort is open at an address of the pool"
n create ingress who --rule='/*=any:80'
wait_for 60 ask 10.99.0.2
for port in 8000 8080; do wait_for 60 curl -sf -m 2 --noproxy '*' "http://10.99.0.2:$port/passwd"; done
check_contains "$(ask 10.99.0.105:8000)" 10.99.0.254
wait_for 60 has_one_holder fd00:99::201
wait_for 60 ask "[fd00:99::201]"
for place in 10.99.0.101:6443 "[fd00:99::201]:6443" 10.99.0.105:80 10.99.0.105:8080; do
    check_fails "Failed to connect" curl -gsS -m 10 --noproxy '*' "http://$place/"
done

echo "a node stops serving load balancers, and one that has never run a pod forwards their traffic"
n label node node2 node.kubernetes.io/exclude-from-external-load-balancers=
wait_equal 60 1 holders 10.99.0.101
wait_equal 60 "" holders 10.99.0.105
wait_contains 60 10.99.0.254 ask 10.99.0.101
wait_equal 60 1 holders fd00:99::201
wait_for 60 ask "[fd00:99::201]"
n label node node2 node.kubernetes.io/exclude-from-external-load-balancers-

echo "the node with the pool in its options is lost"
net_end 1 KILL
wait_equal 60 2 holders 10.99.0.101
wait_contains 60 10.99.0.254 ask 10.99.0.101
wait_equal 60 2 holders fd00:99::201
wait_contains 60 fd00:99::fe ask "[fd00:99::201]"
n delete service any
wait_equal 60 "" holders 10.99.0.101
