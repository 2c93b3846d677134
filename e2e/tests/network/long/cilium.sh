# Cilium, by its own chart, takes the place of the built-in network and policies on two running nodes: first beside katena's
# rules for Services, then with its replacement of kube-proxy, then without those rules. Then the built-in ones come back.
#
# Tier: release
# Areas: network
# Tools: cilium
. "$ROOT/e2e/lib/cilium.sh"
cilium_begin
replacing_start
plugins_service
pods_start

# Those from before would go on with the old network, or the old programs of the agent.
pods_anew() {
    nk 1 delete pod/pod1 pod/pod2 --ignore-not-found --grace-period 1 --timeout 5m
    pods_start
    pods_work
}
outside() { curl -s -m 2 --noproxy '*' "http://$1/cgi-bin/who"; }
# looks_up NAME: what pod1 gets.
looks_up() {
    nk 1 exec pod1 -- sh -c "nslookup -type=a $1.default.svc.cluster.local || true" | grep -Eo 'timed out|REFUSED|10.43.0.(1|80)$'
}

replacing_configure 'disable: [network, policy]'
cilium_deploy
pods_anew
check_equal "$(nk 1 get ciliumendpoint pod2 -o 'jsonpath={.status.networking.addressing[0].ipv4}')" "$(address pod2)"
check_contains "$(cilium_agent 2 ls /var/run/cilium/netns)" cni-
nk 1 expose pod pod2 --name balanced --type LoadBalancer --port 8000 --target-port 80
nk 1 create ingress web --rule '/*=pod2:80'
for port in 8000 80; do wait_for 120 curl -sf -m 2 --noproxy '*' "http://10.99.0.1:$port/cgi-bin/who"; done

echo "policies"
admits nobody
wait_for 600 refused # the agent may still be compiling its programs
check_contains "$(cilium_agent 2 cilium-dbg bpf metrics list)" 'Policy denied'
check_output_lacks 'chain policy' in_net 2 nft list chains ip
policies_hold
nk 1 create -f - <<'Y'
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: inside},
 spec: {podSelector: {}, policyTypes: [Egress], egress: [{to: [{podSelector: {}}]}]}}
Y
wait_equal 120 'timed out' looks_up pod2
# As docs/networking/services.md has it.
nk 1 create -f - <<'Y'
apiVersion: cilium.io/v2
kind: CiliumClusterwideNetworkPolicy
metadata: {name: names}
spec:
  endpointSelector: {}
  enableDefaultDeny: {egress: false}
  egress: [{toCIDR: [10.43.0.10/32], toPorts: [{ports: [{port: "53"}]}]}]
Y
wait_equal 120 10.43.0.1 looks_up kubernetes
nk 1 delete ciliumclusterwidenetworkpolicy names
nk 1 create -f - <<'Y'
apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: one-name}
spec:
  endpointSelector: {matchLabels: {app: pod1}}
  egress:
  - toCIDR: [10.43.0.10/32]
    toPorts: [{ports: [{port: "53"}], rules: {dns: [{matchName: pod2.default.svc.cluster.local}]}}]
Y
wait_equal 120 REFUSED looks_up kubernetes
wait_equal 120 10.43.0.80 looks_up pod2
nk 1 delete ciliumnetworkpolicy/one-name networkpolicy/inside

echo "in the place of kube-proxy"
for i in 1 2; do check_equal "$(cilium_agent "$i" stat -c %i /run/groups)" "$(stat -c %i "$CILIUM_CGROUPS/$i")"; done
cilium_deploy --set kubeProxyReplacement=true,nodePort.enableHealthCheck=false,bpf.masquerade=true,bpf.hostLegacyRouting=true
pods_anew
# Here katena's rules would show the pod the node's address.
for port in 30080 8000; do wait_equal 120 10.99.0.254 outside "10.99.0.2:$port"; done
wait_for 60 nk 1 exec pod2 -- sh -c 'timeout 5 nc 10.99.0.1 6443 </dev/null' # a load balancer's address has other ports
policies_hold

echo "with disable-kube-proxy"
cilium_deploy --set kubeProxyReplacement=true,bpf.masquerade=true,bpf.hostLegacyRouting=true,k8sServiceHost=10.99.0.1,k8sServicePort=6443
replacing_configure 'disable: [network, policy]' 'disable-kube-proxy: true'
service_rules() { in_net 1 nft list ruleset 2>/dev/null | grep -cF 10.43.0.80 || true; }
wait_equal 60 0 service_rules
pods_anew

echo "the built-in ones again"
nk 1 delete pod/pod1 pod/pod2 --grace-period 1 --timeout 5m
# Helm's default wait may end before it has heard of all objects, and then fails for one that it hears of.
replacing_helm uninstall cilium -n kube-system --cascade foreground --wait=legacy --timeout 5m
wait_equal 120 '' nk 1 -n kube-system get pods -o name
# In place of a boot.
for i in 1 2; do
    nk 1 create -f - <<Y
apiVersion: v1
kind: Pod
metadata: {name: sweep$i}
spec:
  nodeName: node$i
  hostNetwork: true
  restartPolicy: Never
  containers:
  - name: c
    image: katena.local/cilium:1
    command: [sh, -ec, 'cilium-dbg post-uninstall-cleanup -f; iptables-save | grep -vi cilium | iptables-restore']
    securityContext: {privileged: true}
    volumeMounts: [{name: bpf, mountPath: /sys/fs/bpf}]
  volumes: [{name: bpf, hostPath: {path: /sys/fs/bpf}}]
Y
done
nk 1 wait --for 'jsonpath={.status.phase}=Succeeded' pod/sweep1 pod/sweep2 --timeout 5m
replacing_configure
pods_anew
check_contains "$(in_net 2 ip link show type bridge)" katena
wait_equal 120 10.99.0.254 outside 10.99.0.1:8000
policies_hold
