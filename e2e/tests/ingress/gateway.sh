# Without a pool, Gateways share the node's ports 80 and 443 with Ingresses. long/gateway-conformance has the rest of the API.
#
# Tier: full
# Areas: ingress
# Tools: gateway-api
# Variants: agent, tsan
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
for name in shop pod old; do
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $name.key -out $name.crt -subj "/CN=$name" \
        -addext "subjectAltName=DNS:$name.test" 2>/dev/null
done
started=()
for mode in serve inspect versions; do
    node "$ROOT/e2e/fakes/ingress.mjs" $mode "$address" pod.key pod.crt &
    started+=($!)
done
finish() {
    kill "${started[@]}" 2>/dev/null || true
    k delete ingress --all >/dev/null
    "$KUBECTL" delete --ignore-not-found -f "$TOOLS/gateway-api/gateway-api.yaml" -f "$ROOT/deploy/middleware-crd.yaml" >/dev/null
}
trap finish EXIT

# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
# shellcheck source=e2e/lib/gateway.sh
. "$ROOT/e2e/lib/gateway.sh"
get() { curl -sk -m 30 --noproxy '*' --path-as-is --connect-to "::$address:" "$@"; }
code() { get -o /dev/null -w '%{http_code}' "$@" || true; }
seen() { get "${@:2}" | jq -r "$1"; }
shown() { openssl s_client -connect "$address:443" -servername "$1" </dev/null 2>/dev/null | sed -n 's/^subject=CN *= *//p'; }
sockets() { k get nodes -o 'jsonpath={.items[0].metadata.annotations.katena\.io/gateway-ports}'; }

echo "the class appears with the definitions"
"$KUBECTL" apply --server-side -f "$TOOLS/gateway-api/gateway-api.yaml" >/dev/null
wait_contains 60 Accepted=True conditions k gatewayclass/katena

{ service a 18001; service b 18002; service echo 18003; service app 18006; service pod 18005; } | k apply -f - >/dev/null
k create secret tls shop --cert shop.crt --key shop.key
k create secret tls old --cert old.crt --key old.key
{
    gateway web '{name: http, port: 80, protocol: HTTP}, {name: more, port: 18080, protocol: HTTP},
        {name: https, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: shop}]}},
        {name: pod, port: 443, protocol: TLS, hostname: pod.test, tls: {mode: Passthrough}}'
    route HTTPRoute shop web "{$(to a)},
        {matches: [{headers: [{name: x-canary, value: '} or {'}]}, {queryParams: [{name: v, value: 'b c'}]},
                   {path: {type: RegularExpression, value: '/item/[0-9]+'}}], $(to b)},
        {matches: [{path: {value: /api}}], $(to app),
         filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplacePrefixMatch, replacePrefixMatch: /v1}}}]},
        {matches: [{path: {value: /moved}}], filters: [{type: RequestRedirect, requestRedirect: {statusCode: 301}}]},
        {matches: [{path: {value: /admin}}, {path: {value: /get}, method: GET},
                   {path: {type: RegularExpression, value: '/re/.*'}}], $(to a),
         filters: [{type: ExtensionRef, extensionRef: {group: traefik.io, kind: Middleware, name: login}}]}"
    route HTTPRoute old web "{$(to a)}"
    route GRPCRoute rpc web "{matches: [{method: {service: Echo}}], $(to echo)}"
    route TLSRoute pod web "{$(to pod)}"
} | k apply -f - >/dev/null

echo "routes are served by path, header, parameter and pattern"
wait_for 60 k wait --for=condition=Programmed gateway/web
check_equal "$(k get gateway web -o 'jsonpath={.status.addresses[0].value}')" "$address"
wait_equal 60 a get http://shop.test/
wait_equal 60 a get https://shop.test/
check_equal "$(get -H 'X-Canary: } or {' http://shop.test/) $(get 'http://shop.test/?v=b%20c')" "b b"
check_equal "$(get http://shop.test/item/%37) $(get http://shop.test/item/7a)" "b a"
check_equal "$(seen .url -H 'X-Canary: } or {' 'http://shop.test//%61pi/a?b')" '/v1/a?b'
check_equal "$(get 'http://shop.test/?v=a&v=b%20c') $(code http://other.test/)" "a 404"
wait_equal 60 "hello 0" node "$ROOT/e2e/fakes/ingress.mjs" grpc rpc.test

echo "a rule with a missing Middleware lets nothing through, in any spelling"
check_equal "$(code http://shop.test/admin/a) $(code http://shop.test/ADMIN) $(code 'http://shop.test/admin;a')" "500 503 503"
check_equal "$(code http://shop.test/get) $(code http://shop.test/GET) $(code http://shop.test/get%2Fa) $(code -d a http://shop.test/get)" "500 503 503 200"
check_equal "$(code http://shop.test/re/a%0Ab) $(code http://shop.test/RE/a) $(code 'http://shop.test/item/7;a')" "500 503 400"
wait_contains 60 "spec.rules[4] answers with an error: Middleware login: it does not exist" conditions k httproute/shop
"$KUBECTL" apply -f "$ROOT/deploy/middleware-crd.yaml"
wait_for 60 k get middlewares
k create secret generic users --from-literal 'auth=ann:{PLAIN}secret'
middleware login '{basicAuth: {secret: users}}' | k apply -f -
wait_equal 60 401 code http://shop.test/admin
check_equal "$(get -u ann:secret http://shop.test/get) $(code http://shop.test/re/a) $(code http://shop.test/ADMIN)" "a 401 503"

echo "another port is opened by a Service, and the pod is told the port that the client used"
wait_equal 60 "18080 $address" seen '.headers | "\(.["x-forwarded-port"]) \(.["x-real-ip"])"' http://shop.test:18080/api
check_equal "$(get -o /dev/null -w '%{redirect_url}' 'http://shop.test:18080/moved?a')" 'http://shop.test:18080/moved?a'

echo "no other Service can take the node port of a Gateway"
port=$(k get service web-katena -o 'jsonpath={.spec.ports[0].nodePort}')
k create service loadbalancer thief --tcp "$port"
wait_contains 60 "is taken by katena itself (a Gateway)" k events --for service/thief
check_equal "$(get http://shop.test:18080/)" a

echo "TLS is passed through beside HTTPS, and an Ingress keeps its host"
check_equal "$(shown pod.test) $(shown shop.test) $(get http://old.test/)" "pod shop a"
k create ingress old --rule='old.test/*=b:80,tls=old'
wait_equal 60 b get https://old.test/
check_equal "$(shown old.test) $(seen '.headers["x-real-ip"]' https://shop.test/api)" "old $address"
check_equal "$(code http://old.test:18080/) $(get http://old.test:18080/)" "200 a"

echo "no request is lost while routes change"
node "$ROOT/e2e/fakes/ingress.mjs" busy shop.test asking >idle &
busy=$!
wait_for 60 test -e asking
route HTTPRoute shop web "{$(to b)}" | k apply -f - >/dev/null
wait_equal 60 b get http://shop.test/
rm asking
wait $busy
check_equal "$(<idle)" b

echo "a second Gateway cannot have the same hosts"
gateway second '{name: http, port: 80, protocol: HTTP}' | k apply -f - >/dev/null
wait_contains 60 "Accepted=False/PortUnavailable: the Gateway $NS/web has this hostname" conditions k gateway/second

echo "nothing is left of Gateways that go to another class"
for name in web second; do k patch gateway $name --type merge -p '{"spec": {"gatewayClassName": "other"}}'; done
wait_equal 60 "" k get services -l gateway.networking.k8s.io/gateway-name -o name
wait_equal 60 "" conditions k httproute/shop
wait_contains 60 Programmed=Unknown/Pending conditions k gateway/web
check_equal "$(k get gateway web -o json | jq -c '.status | keys')" '["conditions"]'
wait_equal 60 "" sockets
wait_equal 60 404 code http://shop.test/
check_equal "$(get https://old.test/)" b
