# Neither an object that haproxy rejects nor a status write that hangs keeps the changes of other Ingresses from haproxy.
#
# Tier: full
# Areas: ingress
[ -n "${E2E_PRIVATE:-}" ] || skip "it wraps haproxy, which needs mounts of its own"
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
node "$ROOT/e2e/fakes/ingress.mjs" serve "$address" &
started=($!)
# katena writes nothing that haproxy is known to reject, so this turns a header into an unknown keyword.
haproxy=$(PATH=$PATH:/usr/sbin command -v haproxy)
cp "$haproxy" real-haproxy
printf '#!/bin/sh\n/bin/sed -i "s/.*X-Poison.*/  poison/" haproxy.cfg\nexec %s/real-haproxy "$@"\n' "$PWD" >wrapper
chmod +x wrapper
mount --bind wrapper "$haproxy"
finish() {
    umount --lazy "$haproxy" # the node may be running it
    kill "${started[@]}" 2>/dev/null || true
    "$KUBECTL" delete --ignore-not-found validatingwebhookconfiguration "$NS"
    k delete ingress --all
}
trap finish EXIT
get() { curl -s -m 20 --noproxy '*' --connect-to ::127.0.0.1: "$@"; }
code() { get -o /dev/null -w '%{http_code}' "$@" || true; }
events() { k get events -o 'jsonpath={range .items[*]}{.involvedObject.name} {.reason} {.message}{"\n"}{end}'; }

echo "an object that haproxy rejects"
{
    service a 18001
    ingress odd a / 'nginx/configuration-snippet: add_header X-Poison yes;'
    ingress shop a /
} | k apply -f -
wait_equal 60 a get http://shop.test/
check_equal "$(code http://odd.test/)" 503
wait_contains 60 "it is blocked: haproxy rejects its configuration: unknown keyword 'poison'" events
ingress later a / | k apply -f -
wait_equal 60 a get http://later.test/
ingress odd a / | k apply -f -
wait_equal 60 a get http://odd.test/
all=$(events)
check_lacks "$all" ProxyFailed

echo "a webhook that holds a status write"
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=hook -addext subjectAltName=IP:127.0.0.1 \
    -keyout hook.key -out hook.crt 2>/dev/null
node -e 'https.createServer({key: fs.readFileSync("hook.key"), cert: fs.readFileSync("hook.crt")}, (request, answer) => {
    fs.writeFileSync("held", "");
    answer.on("close", () => fs.writeFileSync("given-up", ""));
}).listen(18443, "127.0.0.1", () => fs.writeFileSync("listening", ""))' &
hook=$!
started+=("$hook")
wait_for 60 test -e listening
"$KUBECTL" apply -f - <<YAML
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: {name: $NS},
 webhooks: [{name: slow.hook.test, admissionReviewVersions: [v1], sideEffects: None, timeoutSeconds: 30,
  clientConfig: {url: 'https://127.0.0.1:18443/', caBundle: $(base64 -w0 hook.crt)},
  rules: [{apiGroups: [networking.k8s.io], apiVersions: [v1], operations: [UPDATE], resources: [ingresses/status]}]}]}
YAML
is_held() { [ -e held ] || { ingress "held$RANDOM" a / | k apply -f - && false; }; }
wait_for 60 is_held
service a 18002 | k apply -f -
wait_equal 60 b get http://shop.test/
[ ! -e given-up ] || fail "the endpoints have changed only after the write has ended"
"$KUBECTL" delete validatingwebhookconfiguration "$NS"
kill "$hook"
without_address() { k get ingress -o json | jq '[.items[] | select(.status.loadBalancer.ingress | not)] | length'; }
wait_equal 60 0 without_address
