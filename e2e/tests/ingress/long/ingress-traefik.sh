# The same generated IngressRoutes, Ingresses and requests go to the ingress and to a real Traefik, which reads katena's
# definitions. See e2e/clients/traefik.py. SEED and ROUNDS choose others.
#
# Tier: release
# Areas: ingress
# Tools: traefik
traefik=${TRAEFIK:-$TOOLS/others/bin/traefik}
[ -x "$traefik" ] || skip "Traefik is not installed"
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
"$KUBECTL" apply -f "$ROOT/deploy/middleware-crd.yaml"
wait_for 60 "$KUBECTL" wait --for condition=Established -f "$ROOT/deploy/middleware-crd.yaml"
node "$ROOT/e2e/fakes/ingress.mjs" inspect "$address" &
started=($!)
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pod -addext subjectAltName=DNS:pod.test \
    -keyout pod.key -out pod.crt 2>/dev/null
node "$ROOT/e2e/fakes/ingress.mjs" decrypt "$address" pod.key pod.crt &
started+=($!)
"$traefik" --global.checkNewVersion=false --global.sendAnonymousUsage=false --providers.kubernetesingress --providers.kubernetescrd \
    --providers.providersThrottleDuration=100ms --entryPoints.web.address=127.0.0.1:8000 \
    --entryPoints.websecure.address=127.0.0.1:8443 --entryPoints.websecure.http.tls=true >traefik.out 2>&1 &
started+=($!)
finish() {
    kill "${started[@]}"
    k delete ingress --all
    "$KUBECTL" delete -f "$ROOT/deploy/middleware-crd.yaml"
} >/dev/null
trap finish EXIT
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=clients -keyout ca.key -out ca.crt 2>/dev/null
k create secret generic clients --from-file ca.crt
k create secret generic users --from-literal "users=ann:$(openssl passwd -apr1 secret)"
k create secret generic pods --from-file ca.crt=pod.crt
{ service app 18006 && service secure 18008; } | sed 's/ports: \[{/&name: web, /; s/addresses: \[[^]]*\]/&, conditions: {ready: true}/' | k apply -f -
python3 -Bu "$ROOT/e2e/clients/traefik.py" "$KUBECTL" "$NS" | tee "${KEEP_LOGS:-.}/traefik-differences.txt"
