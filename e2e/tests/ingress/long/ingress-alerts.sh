# Each kind of route that is not served in full has an alert, which ends with its cause.
#
# Tier: long
# Areas: ingress
# Tools: gateway-api
# Variants: agent
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
# shellcheck source=e2e/lib/gateway.sh
. "$ROOT/e2e/lib/gateway.sh"
node "$ROOT/e2e/fakes/ingress.mjs" serve "$address" &
server=$!
finish() {
    kill $server
    k delete ingress,gateway,httproute --all
    "$KUBECTL" delete namespace first
    "$KUBECTL" delete -f "$ROOT/deploy/middleware-crd.yaml" -f "$TOOLS/gateway-api/gateway-api.yaml"
    "$KUBECTL" -n kube-system delete --ignore-not-found helmchartconfig/traefik
}
trap finish EXIT
get() { curl -s -m 20 --noproxy '*' --connect-to ::127.0.0.1: "$@"; }
alerts() { k get --raw /katena/v1/ui/troubles | { grep -oE "[A-Za-z]+ [a-z0-9-]+/[a-z-]+ (has routes that|responds with)" || true; } | sed 's/ .*\/\([a-z-]*\) .*/\/\1/' | LC_ALL=C sort | xargs; }
http() { traefik_object IngressRoute "$1" "{routes: [$(traefik_route "Host(<$2.test>)" a "${3:-}")]}"; }

"$KUBECTL" apply -f "$ROOT/deploy/middleware-crd.yaml"
"$KUBECTL" apply --server-side -f "$TOOLS/gateway-api/gateway-api.yaml" >/dev/null
wait_for 60 k get middlewares,ingressroutes,ingressroutetcps,ingressrouteudps,gateways,httproutes
"$KUBECTL" apply -f - <<<'{apiVersion: helm.cattle.io/v1, kind: HelmChartConfig, metadata: {name: traefik, namespace: kube-system},
    spec: {valuesContent: "ports: {taken: {port: 18001, expose: true}}"}}'
"$KUBECTL" create namespace first
{
    service a 18002
    http owner shop
} | "$KUBECTL" -n first apply -f -
wait_equal 60 b get http://shop.test/
{
    service a 18001
    http fine fine
    http second shop
    middleware login '{forwardAuth: {address: "http://shop.test/check"}}'
    http login private 'middlewares: [{name: login}]'
    ingress login a / 'uses: login'
    ingress fine--too a /too
    traefik_object IngressRouteTCP stream "{tls: {passthrough: true}, routes: [$(traefik_route 'HostSNI(<fine.test>)' a)]}"
    traefik_object IngressRouteTCP port "{entryPoints: [taken], routes: [$(traefik_route 'HostSNI(<*>)' a)]}"
    traefik_object IngressRouteUDP udp '{routes: [{services: [{name: a, port: 80}]}]}'
    gateway fine '{name: http, port: 80, protocol: HTTP}'
    gateway udp '{name: udp, port: 5300, protocol: UDP}'
    route HTTPRoute wiki fine "{$(to a)}"
    route HTTPRoute lost fine "{matches: [{path: {value: /lost}}], $(to absent)}"
} | k apply -f -
wait_equal 60 "Gateway/udp HTTPRoute/lost Ingress/login IngressRoute/login IngressRoute/second IngressRouteTCP/port \
IngressRouteTCP/stream IngressRouteUDP/udp" alerts

k delete gateway/udp httproute/lost ingress/login ingressroute/login ingressroutetcp/{port,stream} ingressrouteudp/udp
"$KUBECTL" -n first delete ingressroute owner
wait_equal 60 a get http://shop.test/
wait_equal 60 "" alerts
