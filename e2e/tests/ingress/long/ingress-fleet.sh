# Three servers and an agent: a certificate is ordered once, by a challenge at any node, and renewed after the node that ordered
# it is lost. The agent serves Middlewares and TLSOptions, also after a restart without a server, and a
# session stays with its pod on all nodes.
#
# Tier: long
# Areas: ingress, agents
# Tools: gateway-api, pebble
. "$ROOT/e2e/lib/agents.sh"
# shellcheck source=e2e/lib/acme.sh
. "$ROOT/e2e/lib/acme.sh"
net_begin 4
address=10.99.0.254
node "$ROOT/e2e/fakes/ingress.mjs" serve $address &
server=$!
trap 'kill $server; acme_finish; net_finish' EXIT
acme_begin $address 180
NET_OPTIONS=()
for i in 1 2 3; do net_node_start $i; done
net_agent_start 4
nk 1 label node node4 katena.io/allow-ingress=true
two() { nk 2 "$@"; }
get() { curl -s -m 10 --noproxy '*' --connect-to "::10.99.0.$1:" --cacert root.crt "${@:2}"; }
code() { get "$@" -o /dev/null -w '%{http_code}' || true; }
serial() { timeout 10 openssl s_client -connect "10.99.0.$1:443" -servername shop.test </dev/null 2>/dev/null | openssl x509 -noout -serial; }

two create secret generic users --from-literal "auth=ann:$(openssl passwd -apr1 secret)"
two create secret generic unrelated --from-literal token=secret
{
    service a 18001
    service two 18001
    service two 18002 | sed 's/{name: two, labels/{name: more, labels/'
    ingress shop a / 'katena.io/acme: "true"'
    NS=default ingress shop--admin a /admin 'uses: login'
    ingress thief a / 'nginx/auth-type: basic' 'nginx/auth-secret: unrelated'
    ingress sticky two / 'nginx/affinity: cookie'
} | two apply -f -
for i in 1 2 3 4; do wait_equal 120 503 code $i http://shop.test/admin; done

echo "one order, whose challenge the agent answers"
acme_resolve shop.test 10.99.0.4
ingress_settings two acme-email=ann@shop.test "acme-server=$ACME_SERVER"
for i in 1 2 3 4; do wait_equal 240 a get $i https://shop.test/; done
check_equal "$(acme_issued)" 1
first=$(serial 2)

echo "Middlewares arrive with their kind"
two apply -f "$ROOT/deploy/middleware-crd.yaml"
wait_for 60 two get middlewares,tlsoptions
middleware login '{basicAuth: {secret: users}}' | two apply -f -
for i in 1 2 3 4; do
    wait_equal 60 401 code $i http://shop.test/admin
    check_equal "$(get $i -u ann:secret http://shop.test/admin) $(code $i http://thief.test/)" "a 503"
done
wait_equal 60 2 net_agent_cached 4 secrets
[[ $(for i in 1 2 3 4 1 2 3 4; do get $i -b jar -c jar http://sticky.test/; done) = @(aaaaaaaa|bbbbbbbb) ]] ||
    fail "a session has reached both pods"

echo "restrictions of TLSOptions and entry points hold at all nodes"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ann -keyout ann.key -out ann.crt 2>/dev/null
two create secret generic clients --from-file ca.crt=ann.crt
two apply -f - <<<'{apiVersion: traefik.io/v1alpha1, kind: TLSOption, metadata: {name: mutual}, spec: {clientAuth: {secretNames: [clients]}}}'
ingress staff a / 'traefik.ingress.kubernetes.io/router.tls.options: default-mutual@kubernetescrd' | two apply -f -
for i in 1 2 3 4; do
    wait_equal 60 200 code $i -k --cert ann.crt --key ann.key https://staff.test/
    check_equal "$(code $i -k https://staff.test/)" 403
done
for _ in 1 2; do
    two apply -f - <<<'{apiVersion: helm.cattle.io/v1, kind: HelmChartConfig, metadata: {name: traefik, namespace: kube-system},
        spec: {valuesContent: "service: {loadBalancerSourceRanges: [198.51.100.0/24]}"}}'
    for i in 1 2 3 4; do wait_equal 60 403 code $i http://shop.test/; done
    two -n kube-system delete helmchartconfig traefik
    for i in 1 2 3 4; do wait_equal 60 200 code $i http://shop.test/; done
done

echo "the next server renews it"
acme_resolve shop.test 10.99.0.3
net_end 1 KILL
is_renewed() { [ "$(serial "$1")" != "$first" ] && get "$1" https://shop.test/; }
for i in 2 3 4; do wait_for 300 is_renewed $i; done
two -n kube-system get configmap katena-ingress-acme -o 'jsonpath={.data.attempts}' | jq -e 'map(select(.error | not)) | length >= 2'
check_equal "$(grep -c 'a certificate was issued\|CertificateIssued' <(two get events))" 2

echo "IngressRoutes and Gateways get certificates too"
# shellcheck source=e2e/lib/gateway.sh
. "$ROOT/e2e/lib/gateway.sh"
two apply --server-side -f "$TOOLS/gateway-api/gateway-api.yaml" >/dev/null
wait_for 60 two get gateways,httproutes
for host in blog wiki; do acme_resolve $host.test 10.99.0.4; done
{
    traefik_object IngressRoute blog "{tls: {certResolver: any}, routes: [$(traefik_route 'Host(<blog.test>)' a)]}"
    gateway wiki '{name: https, port: 443, protocol: HTTPS, hostname: wiki.test, tls: {certificateRefs: [{name: wiki}]}}'
    route HTTPRoute wiki wiki "{$(to a)}"
} | two apply -f -
two annotate gateway wiki katena.io/acme=true
for i in 2 3 4; do
    for host in blog wiki; do wait_equal 240 a get $i https://$host.test/; done
done
for object in ingressroute/blog gateway/wiki; do wait_contains 60 CertificateIssued two events --for $object; done

echo "the agent starts without a server"
net_cut
net_agent_power_off 4 TERM
net_agent_spawn 4
wait_equal 120 a get 4 -u ann:secret http://shop.test/admin
check_equal "$(code 4 http://shop.test/admin) $(get 4 -k https://blog.test/)" "401 a"
check_equal "$(code 4 -k https://staff.test/) $(code 4 -k --cert ann.crt --key ann.key https://staff.test/)" "403 200"
