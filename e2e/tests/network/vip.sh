# The virtual IP of one node's options is the cluster's: it serves the API and Ingresses, stays through a reload, and
# leaves a node whose katena was killed.
#
# Tier: full
# Areas: network
. "$ROOT/e2e/lib/vip.sh"
vip_begin 2
for wrong in "10.99.0.1=this node's own" "10.43.0.5=in the network of pods or Services" "224.0.0.1=takes a unicast"; do
    check_fails "${wrong#*=}" in_net 1 "$KATENA" server --data-dir refused --control-plane-only --vip "${wrong%=*}"
done
check_fails "use --bind-address ::" in_net 1 "$KATENA" server --data-dir refused --control-plane-only --vip $VIP6

net_spawn 1 --vip "$VIP,$VIP6" --tls-san one.example
wait_for 120 vip_serves
vip_join 2 --tls-san two.example
wait_for 60 api_at two.example --resolve two.example:6443:10.99.0.1
api_at one.example --resolve one.example:6443:10.99.0.2

"$KATENA" kubeconfig --remote --data-dir "$(net_dir 2)" >remote
remote() { "$KUBECTL" --kubeconfig remote --request-timeout 5s "$@"; }
check_equal "$(remote config view -o 'jsonpath={.clusters[*].cluster.server}')" \
    "https://$VIP:6443 https://10.99.0.1:6443 https://10.99.0.2:6443 https://node2.local:6443"
remote --context katena-node1 get node node2

echo "an Ingress"
mkdir www
echo served >www/index.html
python3 -m http.server --bind 10.99.0.254 --directory www 8000 >/dev/null 2>&1 &
backend=$!
remote create -f - <<'YAML'
{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {ports: [{port: 80}]}}
---
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: {name: web, labels: {kubernetes.io/service-name: web}}
addressType: IPv4
ports: [{port: 8000}]
endpoints: [{addresses: [10.99.0.254]}]
YAML
remote create ingress web --rule='/*=web:80'
ask() { curl -gsf -m 2 --noproxy '*' "http://$1/"; }
wait_equal 60 "$VIP $VIP6" remote get ingress web -o 'jsonpath={.status.loadBalancer.ingress[*].ip}'
wait_equal 60 served ask $VIP

echo "a dashboard session counts on all nodes"
# dashboard HOST TOKEN VIEW [METHOD]
dashboard() { curl -ks -m 5 --noproxy '*' -H "Authorization: Bearer $2" -X "${4:-GET}" "https://$1:6443/katena/v1/ui/$3"; }
link=$(in_net 2 "$KATENA" ui --data-dir "$(net_dir 2)")
check_equal "${link%#*}" "https://$VIP:6443/ui/"
session=$(dashboard $VIP "${link#*#}" session POST | jq -r .secret)
wait_contains 60 system:admin dashboard 10.99.0.2 "$session" self

echo "a reload"
kill -USR2 "$(net_pid 1)"
wait_equal 120 2 grep -c "server: ready" node1.log
wait_equal 30 4 grep -c "this node holds" node1.log
check_output_lacks "this node holds" cat node2.log
wait_contains 60 system:admin dashboard 10.99.0.1 "$session" self
dashboard 10.99.0.2 "$session" session DELETE
wait_contains 60 Unauthorized dashboard 10.99.0.1 "$session" self

echo "katena is killed"
net_end 1 KILL
for address in $VIP $VIP6; do wait_equal 60 2 holders "$address"; done
wait_for 60 vip_serves
remote get node node1
for host in $VIP "[$VIP6]"; do wait_equal 60 served ask "$host"; done
kill "$backend"

net_end 2 TERM
for address in $VIP $VIP6; do check_no_output holders "$address"; done
