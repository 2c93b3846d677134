# Port 80 belongs to whoever had it first, the ingress or a pod's hostPort. A namespace whose pod was first gets the port back
# after a rollout.
#
# Tier: long
# Areas: ingress
# Variants: agent
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
node=$(k get nodes -o 'jsonpath={.items[0].metadata.name}')
node "$ROOT/e2e/fakes/ingress.mjs" serve "$address" &
backend=$!
finish() {
    kill $backend
    k delete ingress,pod --all >/dev/null
    k annotate node "$node" katena.io/ingress-yields-to- >/dev/null
}
trap finish EXIT
. "$ROOT/e2e/lib/ingress.sh"

get() { curl -s -m 5 --noproxy '*' -H 'Host: shop.test' "http://$address/" || true; }
ingress_ports() { k get node "$node" -o 'jsonpath={.metadata.annotations.katena\.io/ingress-ports}'; }
# own_proxy NAME [MEMBERS]
own_proxy() {
    k create -f - >/dev/null <<YAML
{apiVersion: v1, kind: Pod, metadata: {name: $1}, spec: {terminationGracePeriodSeconds: 0, containers: [{name: c,
  image: "katena.local/busybox:1", command: [sh, -c, "echo $1 >/tmp/index.html; exec httpd -f -h /tmp"],
  ports: [{containerPort: 80, hostPort: 80}]}], ${2:-}}}
YAML
}
publish() { k create ingress shop --rule='shop.test/*=a:80' >/dev/null; }

echo "the ingress was first"
service a 18001 | k apply -f - >/dev/null
publish
wait_equal 60 80,443 ingress_ports
wait_equal 30 a get
own_proxy late
own_proxy bound "nodeName: $node"
wait_contains 30 "in use by the ingress" k get pod late -o 'jsonpath={.status.conditions[0].message}'
wait_equal 30 "Failed NodePorts" k get pod bound -o 'jsonpath={.status.phase} {.status.reason}'
check_equal "$(get) $(ingress_ports)" "a 80,443"

echo "the pod gets the port when the ingress releases it, and keeps it"
k delete ingress shop >/dev/null
wait_equal 60 late get
publish
wait_equal 60 443 ingress_ports
check_equal "$(get)" late

echo "its successor gets the port back"
k delete pod late >/dev/null
wait_equal 60 80,443 ingress_ports
wait_equal 60 a get
own_proxy next
wait_equal 60 next get
wait_equal 30 443 ingress_ports
