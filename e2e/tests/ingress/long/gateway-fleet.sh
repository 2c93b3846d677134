# A Gateway on two nodes with default timers, in a cluster that 0.8.0 has founded: a pool that is added later takes it over,
# each side of a partition changes routes, and its address fails over.
#
# Tier: release
# Areas: ingress
# Tools: gateway-api, katena-0.8.0
. "$ROOT/e2e/lib/vip.sh"
# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
# shellcheck source=e2e/lib/gateway.sh
. "$ROOT/e2e/lib/gateway.sh"
vip_begin 2
address=10.99.0.254 own=10.99.0.105
started=()
for mode in serve inspect; do
    node "$ROOT/e2e/fakes/ingress.mjs" $mode $address &
    started+=($!)
done
trap 'kill "${started[@]}"; net_finish' EXIT
one() { nk_inside 1 "$@"; }
two() { nk_inside 2 "$@"; }
get() { curl -gsf -m 2 --noproxy '*' -H 'Host: shop.test' "http://$1"; }
client() { get "$1/app" | jq -r '.headers | "\(.["x-real-ip"]) \(.["x-forwarded-port"])"'; }
addresses() { "$1" get gateway web -o 'jsonpath={.status.addresses[*].value}'; }
shop() { route HTTPRoute shop web "{$(to "$1")}, {matches: [{path: {value: /app}}], $(to app)}"; }

. "$ROOT/hack/lib/release.sh"
NET_PROGRAMS[1]=$(release_build "$RELEASE_EIGHTH")
net_spawn 1 --vip $VIP
wait_for 120 api_at $VIP
vip_join 2
one apply --server-side -f "$TOOLS/gateway-api/gateway-api.yaml" >/dev/null
wait_for 60 one wait --for=condition=Accepted gatewayclass/katena
{
    service a 18001
    service b 18002
    service app 18006
    gateway web '{name: http, port: 80, protocol: HTTP}'
    shop a
} | one apply -f - >/dev/null

echo "without a pool it has the virtual IP, and each server serves it once it is upgraded"
wait_equal 60 $VIP addresses one
wait_equal 60 a get 10.99.0.2
net_end 1 TERM
unset 'NET_PROGRAMS[1]'
net_spawn 1 --vip $VIP
for host in $VIP 10.99.0.1 10.99.0.2; do wait_equal 60 a get "$host"; done

echo "the ingress of an upgraded cluster may read Middlewares"
one apply -f "$ROOT/deploy/middleware-crd.yaml"
wait_for 60 one get middlewares
{ middleware add '{addPrefix: {prefix: /added}}'; NS=default ingress old a / 'uses: add'; } | one apply -f -
wait_equal 60 "a /added/" curl -s -m 2 --noproxy '*' -H 'Host: old.test' 'http://10.99.0.1/?echo'
one delete ingress old

echo "with a pool it has its own addresses, and sees the client's"
net_end 2 TERM
net_spawn 2 --load-balancer-pool "$own-10.99.0.110,fd00:99::200/120"
wait_equal 120 "$own fd00:99::201" addresses one
wait_equal 60 "$address 80" client $own
wait_equal 60 "fd00:99::fe 80" client "[fd00:99::201]"
wait_equal 60 "" eval 'get 10.99.0.1 || true'
wait_equal 60 "node1 node2" one get endpointslice web-katena-ipv4 -o 'jsonpath={.endpoints[*].nodeName}'

echo "a Service that is deleted comes back"
one delete service web-katena
wait_for 60 one get endpointslice web-katena-ipv6
wait_equal 60 a get $own

echo "a Gateway that names the virtual IP stays there, with all its ports"
gateway shared '{name: http, port: 80, protocol: HTTP}, {name: more, port: 8080, protocol: HTTP}' "addresses: [{value: $VIP}]" | one apply -f -
route HTTPRoute shop shared "{$(to b)}" | sed 's/{name: shop}/{name: shared}/' | one apply -f -
for port in 80 8080; do wait_equal 60 b get $VIP:$port; done

echo "each side of a partition serves its own routes, and writes their status"
net_cut 1 2
shop b | two apply -f - >/dev/null
wait_equal 180 2 two get httproute shop -o 'jsonpath={.status.parents[0].conditions[0].observedGeneration}'
port=$(two get service web-katena -o 'jsonpath={.spec.ports[0].nodePort}')
wait_equal 60 b get "10.99.0.2:$port"
check_equal "$(get "10.99.0.1:$port")" a
net_heal
wait_equal 180 b get "10.99.0.1:$port"
wait_equal 120 "node1 node2" one get endpointslice web-katena-ipv4 -o 'jsonpath={.endpoints[*].nodeName}'

echo "the address fails over"
wait_for 60 has_one_holder $own
holder=$(holders $own)
ip link set "ke2e$holder" down
wait_equal 120 b get $own
check_contains "$(holders $own)" $((3 - holder))
