# With one setting, hosts that ask for it get certificates from a real ACME CA, also if that offers unknown challenges.
# A failure is an Event and a problem.
#
# Tier: full
# Areas: ingress
# Tools: pebble
# Variants: agent, tsan
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
# shellcheck source=e2e/lib/acme.sh
. "$ROOT/e2e/lib/acme.sh"
acme_begin "$address"
node "$ROOT/e2e/fakes/ingress.mjs" serve "$address" &
started=($!)
node "$ROOT/e2e/fakes/ingress.mjs" relay "$address" pebble.key pebble.crt >relay.log &
started+=($!)
wait_for 60 curl -sf --noproxy '*' "https://$address:14001/dir"
finish() {
    kill "${started[@]}"
    k delete ingress --all
    acme_finish
    "$KUBECTL" -n kube-system delete --ignore-not-found configmap/katena-ingress{,-acme} secret/katena-ingress-acme
}
trap finish EXIT
get() { curl -s -m 20 --noproxy '*' --connect-to ::127.0.0.1: --cacert root.crt "$@"; }
events() { k get events -o 'jsonpath={range .items[*]}{.involvedObject.name} {.reason} {.message}{"\n"}{end}'; }
failures() { "$KUBECTL" -n kube-system get configmap katena-ingress-acme -o 'jsonpath={.data.failures}'; }

for host in shop www.shop k3s own; do acme_resolve $host.test 127.0.0.1; done
k create secret generic own --from-literal note=mine
service a 18001 | k apply -f -
k create ingress shop --rule='shop.test/*=a:80,tls=shop' --rule='www.shop.test/*=a:80,tls=shop' --rule='own.test/*=a:80,tls=own' \
    --annotation katena.io/acme=true --annotation katena.io/ssl-redirect=true
ingress k3s a / 'traefik.ingress.kubernetes.io/router.tls.certresolver: default' | k apply -f -
ingress nowhere a / 'katena.io/acme: "true"' | k apply -f -
wait_contains 60 "shop CertificateOrderFailed no certificate is ordered: the ConfigMap kube-system/katena-ingress has no acme-email" events

ingress_settings "$KUBECTL" acme-email=ann@shop.test acme-server="https://$address:14001/dir"
for host in shop www.shop k3s; do wait_equal 180 a get https://$host.test/; done
check_equal "$(k get secrets -l katena.io/acme -o 'jsonpath={range .items[*]}{.metadata.name} {.type}, {end}')" \
    "acme-k3s.test kubernetes.io/tls, shop kubernetes.io/tls, "
check_equal "$(k get secret own -o 'jsonpath={.data}') $(acme_issued)" '{"note":"bWluZQ=="} 2'
check_contains "$("$KUBECTL" -n kube-system get configmap katena-ingress-claims -o 'jsonpath={.data.hosts}')" "$NS/shop shop.test"
grep -q "listed a challenge without a token" relay.log
check_equal "$(get -o /dev/null -w '%{http_code}' 'http://shop.test/.well-known/acme-challenge/<script>')" 404

wait_contains 120 "nowhere CertificateOrderFailed no certificate for nowhere.test" events
events | grep Certificate
wait_contains 60 "Ingress $NS/nowhere gets no certificate by ACME" "$KUBECTL" get --raw /katena/v1/ui/troubles
k delete ingress nowhere
wait_equal 60 "" failures
