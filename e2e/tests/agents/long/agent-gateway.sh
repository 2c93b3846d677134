# An agent behind NAT serves Gateways if it may serve Ingress, and gets only the Secrets that they may use.
#
# Tier: long
# Areas: agents, ingress
# Tools: gateway-api
. "$ROOT/e2e/lib/agent_access.sh"
. "$ROOT/e2e/lib/gateway.sh"
trap net_finish EXIT
NET_OPTIONS=()
net_begin 2
net_behind_router 2
net_give_busybox 1
net_node_start 1
net_agent_start 2
agent_copy 2
nk 1 apply --server-side -f "$TOOLS/gateway-api/gateway-api.yaml" >/dev/null
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout shop.key -out shop.crt -subj /CN=shop \
    -addext subjectAltName=DNS:shop.test 2>/dev/null
nk 1 create namespace keys
nk 1 -n keys create secret tls shop --cert shop.crt --key shop.key
net_who_pod web 2 | nk 1 create -f -
nk 1 expose pod web --port 80
{
    gateway web '{name: http, port: 80, protocol: HTTP}, {name: more, port: 8080, protocol: HTTP},
        {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: shop, namespace: keys}]}}'
    route HTTPRoute shop web "{$(to web)}"
} | nk 1 create -f -
# get I ADDRESS URL: from that network.
get() { in_net "$1" curl -s -m 3 --noproxy '*' --cacert shop.crt --connect-to "::$2:" -o /dev/null -w '%{http_code}' "$3/cgi-bin/who" || true; }
on_site() { get router2 192.168.1.10 "$1"; }

echo "only with the label"
wait_equal 120 200 get 1 10.99.0.1 http://shop.test
check_equal "$(on_site http://shop.test)" 000
nk 1 label node node2 katena.io/allow-ingress=true
wait_equal 120 200 on_site http://shop.test
wait_equal 60 200 on_site http://shop.test:8080

echo "the key of another namespace only with a grant"
check_fails Forbidden as_agent 1 -n keys get secret shop
nk 1 -n keys create -f - <<<'{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: shop},
    spec: {from: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: default}], to: [{group: "", kind: Secret, name: shop}]}}'
wait_equal 120 200 on_site https://shop.test
check_fails Forbidden as_agent 1 patch gateway web --subresource status --type merge -p '{"status": {"addresses": []}}'

echo "it goes on without a server, also after a restart"
net_end 1 TERM
net_end 2 TERM
net_agent_spawn 2
wait_equal 120 200 on_site https://shop.test
wait_equal 60 200 on_site http://shop.test:8080
net_node_start 1

echo "the key leaves with the grant, and the Gateway with the label"
nk 1 -n keys delete referencegrant shop
wait_equal 120 000 on_site https://shop.test
wait_equal 60 0 net_agent_cached 2 secrets
nk 1 label node node2 katena.io/allow-ingress-
wait_equal 120 000 on_site http://shop.test
