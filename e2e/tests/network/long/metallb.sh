# MetalLB, by its own manifest, takes the place of the built-in load balancer on two running nodes, also for a Service that
# was there before: definitions, webhooks, and an address that a speaker announces by ARP. Then the built-in one comes back.
#
# Tier: release
# Areas: network
# Tools: replacements
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/replacing.sh"
replacing_begin 2 controller speaker
replacing_start
net_who_pod who 2 | nk 1 create -f -
nk 1 expose pod who --type LoadBalancer --port 8000 --target-port 80
addresses() { nk 1 get service who -o 'jsonpath={.status.loadBalancer.ingress[*].ip}'; }
ask() { curl -s -m 2 --noproxy '*' "http://$1:8000/cgi-bin/who"; }
wait_equal 120 '10.99.0.1 10.99.0.2' addresses
wait_equal 120 10.99.0.254 ask 10.99.0.1

replacing_configure 'disable: [loadbalancer]'
wait_equal 120 '' addresses
sed -E 's|image: .*/metallb/([a-z]+):.*|image: katena.local/\1:1|; s/timeoutSeconds: 1$/timeoutSeconds: 30/' \
    "$REPLACEMENTS/metallb/config/manifests/metallb-native.yaml" >metallb.yaml
nk 1 apply -f metallb.yaml >/dev/null
nk 1 -n metallb-system rollout status deployment/controller daemonset/speaker --timeout 10m
# metallb KIND NAME SPEC
metallb() { nk 1 -n metallb-system apply -f - <<<"---"$'\n'"{apiVersion: metallb.io/v1beta1, kind: $1, metadata: {name: $2}, spec: {$3}}"; }
wait_for 180 metallb IPAddressPool pool 'addresses: [10.99.0.100/32]'
check_fails 'overlaps with already defined' metallb IPAddressPool again 'addresses: [10.99.0.96/28]'
wait_equal 120 10.99.0.100 addresses

link_of() { ip -n "$NET_SWITCH-$1" -j link show eth0 | jq -r '.[0].address'; }
announcer() { ask 10.99.0.100 >/dev/null && ip -j neigh show 10.99.0.100 | jq -r '.[0].lladdr'; }
for i in 2 1; do
    echo "announced by node $i"
    metallb L2Advertisement all "nodeSelectors: [{matchLabels: {kubernetes.io/hostname: node$i}}]"
    wait_equal 180 "$(link_of "$i")" announcer
    wait_equal 60 10.99.0.254 ask 10.99.0.100
    wait_equal 120 "node$i" nk 1 -n metallb-system get servicel2statuses -o 'jsonpath={.items[*].status.node}'
done
! ask 10.99.0.1 || fail "the node's own address still leads to the Service"

echo "only where the pod is"
nk 1 patch service who -p 'spec: {externalTrafficPolicy: Local}'
metallb L2Advertisement all 'nodeSelectors: []'
wait_equal 180 "$(link_of 2)" announcer
nk 1 patch service who -p 'spec: {externalTrafficPolicy: Cluster}'

echo "the built-in one again"
nk 1 -n metallb-system delete l2advertisement/all ipaddresspool/pool
wait_equal 120 '' addresses
nk 1 delete -f metallb.yaml --timeout 5m >/dev/null
replacing_configure
wait_equal 120 '10.99.0.1 10.99.0.2' addresses
wait_equal 120 10.99.0.254 ask 10.99.0.1
