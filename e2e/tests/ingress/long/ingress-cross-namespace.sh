# With Traefik's allowCrossNamespace, and only with it, a forwardAuth Middleware may ask a Service of another namespace.
#
# Tier: long
# Areas: ingress
# Variants: agent
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
node "$ROOT/e2e/fakes/ingress.mjs" serve "$address" &
started=($!)
node "$ROOT/e2e/fakes/ingress.mjs" inspect "$address" &
started+=($!)
finish() {
    kill "${started[@]}"
    k delete ingress --all
    "$KUBECTL" delete namespace sso
    "$KUBECTL" delete -f "$ROOT/deploy/middleware-crd.yaml"
    "$KUBECTL" -n kube-system delete --ignore-not-found helmchartconfig/traefik
}
trap finish EXIT
code() { curl -s -m 20 --noproxy '*' --connect-to ::127.0.0.1: -o /dev/null -w '%{http_code}' "$@" || true; }
# codes HOST...: for a client that has signed in, and for one that has not.
codes() { for host; do echo "$(code -b session=ann "http://$host.test/")/$(code "http://$host.test/")"; done | xargs; }
values() {
    "$KUBECTL" apply -f - <<<"{apiVersion: helm.cattle.io/v1, kind: HelmChartConfig, metadata: {name: traefik, namespace: kube-system},
        spec: {valuesContent: '$1'}}"
}
uses() { echo "traefik.ingress.kubernetes.io/router.middlewares: $1@kubernetescrd"; }

"$KUBECTL" apply -f "$ROOT/deploy/middleware-crd.yaml"
wait_for 60 k get middlewares,ingressroutes
"$KUBECTL" create namespace sso
{
    service login 18007
    ingress login login /
    middleware direct '{forwardAuth: {address: "http://login.sso.svc.cluster.local/check"}}'
    middleware routed '{forwardAuth: {address: "http://login.test/check"}}'
    middleware nowhere '{forwardAuth: {address: "http://nowhere.test/check"}}'
    middleware chain '{chain: {middlewares: [{name: direct}]}}'
    middleware token '{headers: {customRequestHeaders: {Authorization: secret}}}'
} | "$KUBECTL" -n sso apply -f -
{
    service a 18001
    middleware own '{forwardAuth: {address: "http://login.sso/check"}}'
    ingress own a / 'uses: own'
    for name in direct routed chain nowhere token; do ingress $name a / "$(uses sso-$name)"; done
    ingress annotated a / 'nginx/auth-url: http://login.sso.svc/check'
    ingress annotated-routed a / 'nginx/auth-url: http://login.test/check'
    traefik_object IngressRoute route "{routes: [$(traefik_route 'Host(<route.test>)' a 'middlewares: [{name: direct, namespace: sso}]')]}"
} | k apply -f -
allowed=(direct chain own route routed)
blocked="503/503 503/503 503/503 503/503 500/500"
wait_equal 60 "$blocked" codes "${allowed[@]}"

for form in 'providers: {kubernetesCRD: {allowCrossNamespace: true}}' 'providers: {kubernetesCRD: {allowCrossNamespace: "true"}}' \
    'additionalArguments: [--providers.kubernetescrd.allowCrossNamespace=1]' \
    'env: [{name: TRAEFIK_PROVIDERS_KUBERNETESCRD_ALLOWCROSSNAMESPACE, value: "true"}]'; do
    echo "$form"
    values "$form"
    wait_equal 60 "200/401 200/401 200/401 200/401 200/401" codes "${allowed[@]}"
    check_equal "$(codes annotated token annotated-routed nowhere)" "503/503 503/503 500/500 500/500"
    values "$(sed 's/true/false/; s/=1/=0/' <<<"$form")"
    wait_equal 60 "$blocked" codes "${allowed[@]}"
done
