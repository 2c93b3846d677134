# Traefik's IngressRoutes and IngressRouteTCPs are served beside Ingresses, until a Traefik takes them over.
# long/ingress-traefik compares their rules with the real one.
#
# Tier: full
# Areas: ingress
# Variants: agent
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
for name in shop store pod; do
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -addext subjectAltName=DNS:$name.test \
        -keyout $name.key -out $name.crt 2>/dev/null
done
node "$ROOT/e2e/fakes/ingress.mjs" serve "$address" &
started=($!)
node "$ROOT/e2e/fakes/ingress.mjs" versions "$address" pod.key pod.crt &
started+=($!)
finish() {
    kill "${started[@]}"
    k delete ingress --all
    "$KUBECTL" delete -f "$ROOT/deploy/middleware-crd.yaml"
    "$KUBECTL" -n kube-system delete --ignore-not-found secret/store ingressclass/edge
}
trap finish EXIT
get() { curl -sk -m 20 --noproxy '*' --connect-to ::127.0.0.1: "$@"; }
code() { get -o /dev/null -w '%{http_code}' "$@" || true; }
subject() { get -v "https://$1/" 2>&1 | sed -n 's/.* subject: CN=//p'; }
events() { k get events -o 'jsonpath={range .items[*]}{.involvedObject.kind}/{.involvedObject.name} {.reason} {.message}{"\n"}{end}'; }
pods() { get -w '\n' "$@" | sort -u | xargs; }

"$KUBECTL" apply -f "$ROOT/deploy/middleware-crd.yaml"
wait_for 60 k get middlewares,ingressroutes,ingressroutetcps,tlsoptions,tlsstores,traefikservices
k create secret tls shop --cert shop.crt --key shop.key
"$KUBECTL" -n kube-system create secret tls store --cert store.crt --key store.key
traefik_object TLSStore default '{defaultCertificate: {secretName: store}}' | "$KUBECTL" -n kube-system apply -f -
{
    service a 18001
    service b 18002
    service pod 18005
    middleware office '{ipAllowList: {sourceRange: [198.51.100.0/24]}}'
    traefik_object TLSOption modern '{minVersion: VersionTLS13}'
    traefik_object TraefikService both '{weighted: {services: [{name: a, port: 80}, {name: b, port: 80}, {name: pod, port: 80, weight: 0}]}}'
    traefik_object IngressRoute secure "{tls: {secretName: shop, options: {name: modern}}, routes: [$(traefik_route 'Host(<shop.test>)' b)]}"
    traefik_object IngressRoute plain "{entryPoints: [web], routes: [
        $(traefik_route 'Host(<blog.test>)' a),
        $(traefik_route 'Host(<blog.test>) && (Header(<X-Beta>, <1>) || Query(<beta>))' b),
        $(traefik_route 'Host(<blog.test>) && PathPrefix(</sso>)' a 'middlewares: [{name: sso@file}]'),
        $(traefik_route 'PathRegexp(<[.]php$>)' a 'priority: 1000, middlewares: [{name: office}]'),
        {match: 'Host(<sticky.test>)', services: [{name: a, port: 80, sticky: {cookie: {name: pod, httpOnly: true}}}]},
        {match: 'Host(<both.test>)', services: [{name: both, kind: TraefikService}]}]}"
} | k apply -f -

echo "matchers, priorities and weights"
wait_equal 60 "a b" pods 'http://both.test/[1-60]'
wait_equal 60 403 code http://blog.test/a.php
check_equal "$(get http://blog.test/) $(get -H 'X-Beta: 1' http://blog.test/) $(get 'http://blog.test/?beta')" "a b b"
check_equal "$(code http://blog.test/sso) $(code http://blog.test/a.PHP) $(code https://blog.test/)" "503 503 404"
check_contains "$(get -i http://sticky.test/)" "; HttpOnly"
wait_contains 60 "IngressRoute/plain Refused spec.routes[2] is blocked: Middleware sso@file" events
wait_contains 60 "IngressRoute $NS/plain has routes that are not served" k get --raw /katena/v1/ui/troubles

echo "certificates and TLS options"
wait_equal 60 b get https://shop.test/
wait_equal 60 store subject blog.test
check_equal "$(subject shop.test) $(code --tls-max 1.2 https://shop.test/) $(code http://shop.test/)" "shop 403 404"

echo "the certificates of pods, also of one that comes later"
for name in pod shop; do k create secret generic $name-ca --from-file ca.crt=$name.crt; done
# transport NAME SPEC: for the host NAME.test.
transport() {
    traefik_object ServersTransport "$1" "$2"
    traefik_object IngressRoute "$1" "{routes: [{match: 'Host(<$1.test>)', services: [{name: late, port: 80, serversTransport: $1}]}]}"
}
{
    service late 18005 https | sed '/^endpoints/d'
    transport other-name '{serverName: shop.test, rootCAsSecrets: [pod-ca]}'
    transport other-ca '{serverName: pod.test, rootCAsSecrets: [shop-ca]}'
    transport verified '{serverName: pod.test, rootCAs: [{secret: pod-ca}]}'
    transport unverified '{insecureSkipVerify: true, disableHTTP2: true}'
} | k apply -f -
wait_equal 60 503 code http://unverified.test/
service late 18005 https | k apply -f -
wait_equal 60 2.0 get http://verified.test/
wait_equal 60 1.1 get http://unverified.test/
check_equal "$(code http://other-name.test/) $(code http://other-ca.test/)" "503 503"

echo "streams by server name, and Ingresses beside them"
{
    traefik_object IngressRouteTCP passed "{tls: {passthrough: true}, routes: [$(traefik_route 'HostSNI(<pod.test>)' pod),
        $(traefik_route 'HostSNI(<closed.test>)' pod 'middlewares: [{name: office}]')]}"
    traefik_object IngressRouteTCP ended "{tls: {}, routes: [$(traefik_route 'HostSNI(<ended.test>)' a)]}"
    ingress nginx pod / 'nginx/ssl-passthrough: "true"'
    ingress wiki a / 'nginx/hsts: "true"' 'nginx/proxy-read-timeout: "600"'
} | k apply -f -
wait_equal 60 "undefined undefined" get https://ended.test/client
wait_equal 60 "https 127.0.0.1" get https://wiki.test/client
check_equal "$(subject pod.test) $(subject nginx.test) $(code https://closed.test/) $(code http://wiki.test/a.php)" "pod pod 000 403"
check_contains "$(get -i https://wiki.test/)" "strict-transport-security: max-age=31536000"

echo "a Traefik takes over"
k create -f - <<<'{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: edge}, spec: {controller: traefik.io/ingress-controller}}'
wait_equal 60 404 code http://blog.test/
k delete ingress --all
wait_equal 60 000 code http://blog.test/
