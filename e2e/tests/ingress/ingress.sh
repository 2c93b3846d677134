# Ingresses are carried by haproxy: hosts, paths, TLS, gRPC and WebSocket; no request is lost by changes or a new katena.
#
# Tier: ci
# Areas: ingress
# Variants: agent
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
node "$ROOT/e2e/fakes/ingress.mjs" serve "$address" &
started=($!)
finish() {
    kill "${started[@]}" 2>/dev/null || true
    k delete ingress,ingressclass --all >/dev/null
    [ ! -s "$E2E_DIR/config.yaml" ] || node_configure
}
trap finish EXIT

# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=shop.test \
        -addext subjectAltName=DNS:shop.test -keyout tls.key -out tls.crt 2>/dev/null
    k create secret tls shop --cert tls.crt --key tls.key --dry-run=client -o yaml | k apply -f - >/dev/null
}
get() { curl -s -m 20 --noproxy '*' --path-as-is --connect-to "::${AT:-127.0.0.1}:" --cacert tls.crt "$@"; }
code() { get -o /dev/null -w '%{http_code}' "$@" || true; }
told() { k get events -o 'jsonpath={.items[*].message}' | grep -q "$1"; }
reached_at() { k get ingress shop -o 'jsonpath={.status.loadBalancer.ingress[0].ip}'; }
listener() { ss -Hltnp 'sport = :80' | grep -o 'pid=[0-9]*' | cut -d= -f2 | sort -u || true; }

echo "a port that is taken"
wait_equal 60 "" listener
python3 -c 'import socket, signal; s = socket.create_server(("127.0.0.1", 80)); signal.pause()' &
other=$!
started+=("$other")
k run pod --image=katena.local/nginx:1 --port=80 --expose >/dev/null
{ service a 18001; service b 18002; service grpc 18003 kubernetes.io/h2c; } | k apply -f - >/dev/null
certificate
k create secret generic broken --from-file=tls.crt --from-literal=tls.key=none >/dev/null
wait_equal 30 "$other" listener
k create ingress shop --class=traefik --rule='shop.test/*=a:80,tls=shop' --rule='shop.test/cart*=b:80' \
    --rule='shop.test/cart/pay=a:80' --rule='*.shop.test/*=b:80' --rule='/any*=a:80' --rule='pod.test/*=pod:80' \
    --rule='grpc.test/*=grpc:80,tls=broken' --rule='gone.test/*=gone:80' >/dev/null
wait_for 30 told "port 80 is in use by python.* (process $other)"
wait_equal 30 a get https://shop.test/
kill "$other"
wait_equal 60 a get http://shop.test/
wait_equal 30 "$address" reached_at
wait_for 30 told "Secret broken: tls.key is not the key"

echo "hosts and paths"
for pair in shop.test/cart=b shop.test/cart/=b 'shop.test/cart?x=b' shop.test/carts=a shop.test/cart/pay=a \
    shop.test/cart/pay/=b SHOP.test./cart=b www.shop.test/any=b a.b.shop.test/any=a nodots/any/x=a; do
    check_equal "${pair%=*}=$(get "http://${pair%=*}")" "$pair"
done
check_equal "$(code http://a.b.shop.test/) $(code http://gone.test/) $(code http://shop.test/cart/%2e./x)" "404 503 400"
check_equal "$(get -H 'X-Forwarded-For: 192.0.2.9' https://shop.test/client)" "https 127.0.0.1"
[ ! -e /proc/net/if_inet6 ] || check_equal "$(AT='[::1]' get http://shop.test/client)" "http ::1"
check_equal "$(timeout 60 node "$ROOT/e2e/fakes/ingress.mjs" grpc grpc.test)" "hello 0"
wait_equal 60 200 code http://pod.test/

echo "changes lose no request"
timeout 300 node "$ROOT/e2e/fakes/ingress.mjs" busy shop.test running >last &
busy=$!
started+=("$busy")
wait_for 30 test -e running
certificate
wait_equal 30 a get https://shop.test/
k create ingress more --rule='more.test/*=b:80' --annotation katena.io/ssl-redirect=true >/dev/null
wait_equal 30 308 code http://more.test/
alone() { [ "$(listener | wc -l)" = 1 ]; }
wait_for 30 alone
process=$(listener)
node_configure
service a 18002 | k apply -f - >/dev/null
wait_equal 30 bbb get 'http://shop.test/[1-3]'
check_equal "$(listener)" "$process"
rm running
wait "$busy"
check_equal "$(cat last)" b

echo "it comes back, is switched off, and gives way"
kill -KILL "$process"
wait_equal 30 b get http://shop.test/
node_configure 'disable: traefik'
wait_equal 30 "" listener
wait_equal 30 "" reached_at
node_configure
wait_equal 30 "$address" reached_at
manager=$(k get ingress shop -o 'jsonpath={.metadata.managedFields[?(@.subresource=="status")].manager}')
k apply -f - >/dev/null <<YAML
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata: {name: traefik, annotations: {ingressclass.kubernetes.io/is-default-class: "true"}}
spec: {controller: traefik.io/ingress-controller}
YAML
wait_equal 30 "" listener
wait_equal 30 "" reached_at
check_equal "$(k create ingress plain --default-backend=a:80 -o 'jsonpath={.spec.ingressClassName}')" traefik

echo "an address that is written late, as by a merge, goes too; that of another controller stays"
# write_address INGRESS MANAGER
write_address() {
    k patch ingress "$1" --subresource status --field-manager "$2" -p "status: {loadBalancer: {ingress: [{ip: $address}]}}"
}
write_address plain traefik
write_address shop "$manager"
wait_equal 30 "" reached_at
check_equal "$(k get ingress plain -o 'jsonpath={.status.loadBalancer.ingress[0].ip}')" "$address"
