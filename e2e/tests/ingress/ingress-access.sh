# The ingress fails closed: no spelling gets around a closed path, client lists hold, and another namespace replaces
# neither a certificate nor a path. Each request reaches its pod by the version of HTTP that it needs.
#
# Tier: full
# Areas: ingress
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
# certificate NAME HOSTS KEY...
certificate() {
    openssl req -x509 -nodes -subj "/CN=$1" -addext "subjectAltName=$2" -keyout "$1.key" -out "$1.crt" -newkey "${@:3}" 2>/dev/null
}
certificate older 'DNS:shop.test,DNS:*.farm.test' rsa:2048
certificate newer 'DNS:SHOP.test,DNS:*.test,DNS:barn.farm.test,DNS:x [verify required]' ec -pkeyopt ec_paramgen_curve:P-256
node "$ROOT/e2e/fakes/ingress.mjs" serve "$address" &
started=($!)
node "$ROOT/e2e/fakes/ingress.mjs" versions "$address" older.key older.crt &
started+=($!)
other() { "$KUBECTL" -n "$NS-other" "$@"; }
finish() {
    kill "${started[@]}" 2>/dev/null || true
    k delete ingress --all >/dev/null
    other delete ingress --all >/dev/null
    other delete namespace "$NS-other" --wait=false >/dev/null 2>&1
    [ ! -s "$E2E_DIR/config.yaml" ] || node_configure
}
other create namespace "$NS-other" >/dev/null
trap finish EXIT

# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
get() { curl -sk -g -m 20 --noproxy '*' --path-as-is --connect-to ::127.0.0.1: "$@"; }
code() { get -o /dev/null -w '%{http_code}' "$@" || true; }
events() { "$1" get events -o 'jsonpath={range .items[*]}{.involvedObject.name} {.reason} {.message}{"\n"}{end}'; }
shown() { timeout 20 openssl s_client -connect 127.0.0.1:443 -servername "$1" </dev/null 2>/dev/null | sed -n 's/^subject=CN *= *//p'; }
nginx=nginx.ingress.kubernetes.io

{ service a 18001; service b 18002; service plain 18004; service h2c 18004 kubernetes.io/h2c; service tls 18005 HTTPS; } |
    k apply -f - >/dev/null
other create ingress mine --rule='own.test/*=b:80' >/dev/null # older than all that it will compete with
k create secret tls shop --cert older.crt --key older.key >/dev/null
k create ingress admin --rule='shop.test/admin*=a:80' --rule='shop.test/key=a:80' --annotation $nginx/auth-type=basic >/dev/null
k create ingress office --rule='shop.test/office*=a:80' --annotation "$nginx/whitelist-source-range=127.0.0.2, ::/0" >/dev/null
k create ingress blocked --rule='blocked.test/*=a:80' --annotation haproxy.org/deny-list=127.0.0.2/31 >/dev/null
k create ingress secure --rule='secure.test/*=a:80' --annotation $nginx/force-ssl-redirect=true >/dev/null
k create ingress shop --rule='shop.test/*=a:80,tls=shop' --rule='*.farm.test/*=a:80,tls=shop' --rule='shop.test/cart*=b:80' \
    --rule='plain.test/*=plain:80' --rule='h2c.test/*=h2c:80' --rule='tls.test/*=tls:80' \
    --annotation $nginx/whitelist-source-range=0.0.0.0/0,::/0 --annotation $nginx/proxy-buffering=on >/dev/null
wait_equal 60 b get http://shop.test/cart
wait_contains 30 "admin Refused its paths are blocked: $nginx/auth-type" events k
wait_contains 30 "shop Unsupported $nginx/proxy-buffering" events k

echo "spellings"
for path in /admin /%61dmin/ //admin/ /./admin/ /%2e/admin /admin%2f /admin%2Fx /%2fadmin '/admin\x' /admin%5cx '/admin;x/' \
    '/;x/admin' '/;x%2fy/admin' '/;x%2fadmin' '/.;/admin' /admin%3bx /%2561dmin /ADMIN /key/ '/key;x' /OFFICE /office%2f /admin. /admin%20/ \
    "$(printf '/.%.0s' {1..6000})/admin"; do
    check_equal "${path: -40} $(code "http://shop.test$path") $(code "https://shop.test$path")" "${path: -40} 503 503"
done
for path in /x/../admin '/x/..;/admin' '/x\..\admin' /x%2f%2e%2e%2fadmin /x/%252e%252e/admin /admin%00 /%u0061dmin \
    '/;x%5cy%2fadmin' /cart%2fx '/cart;x'; do
    check_equal "$path $(code "http://shop.test$path")" "$path 400"
done
for host in SHOP.test.:80=503 shop.test:=503 shop.test,x=400 x@shop.test=400 shop%2etest=400; do
    check_equal "${host%=*}=$(code -H "Host: ${host%=*}" http://shop.test/admin)" "$host"
done
check_equal "$(code --request-target http://shop.test//admin http://shop.test/) $(code --request-target admin http://shop.test/)" "503 400"
for pair in '/@a%2Fb=a /@a%2Fb' '/cart/a%2fb;c=b /cart/a%2fb;c' '/x//%7Ey/100%25=a /x//%7Ey/100%25' '/CART=a /CART' \
    '/administer=a /administer' '//%63art/./a%2Fb=b /cart/a%2Fb'; do
    check_equal "${pair%=*}=$(get "http://shop.test${pair%=*}?echo")" "$pair"
done

echo "client lists and redirections"
check_equal "$(code -H 'X-Real-Ip: 127.0.0.2' http://shop.test/office) $(code --interface 127.0.0.2 http://shop.test/office)" "403 200"
check_equal "$(code http://blocked.test/) $(code --interface 127.0.0.3 http://blocked.test/)" "200 403"
check_equal "$(get -o /dev/null -w '%{redirect_url}' -H 'Host: secure.test:80' 'http://secure.test/x?y')" 'https://secure.test/x?y'

echo "versions of HTTP"
upgrade() {
    code --http1.1 -H 'Connection: Upgrade' -H "Upgrade: $2" -H 'Sec-WebSocket-Version: 13' \
        -H 'Sec-WebSocket-Key: c2l4dGVlbiBsZXR0ZXJzLg==' "http://$1/"
}
wait_equal 30 1.1 get https://plain.test/
check_equal "$(get -H 'Content-Type: application/grpc' https://plain.test/) $(get http://h2c.test/) $(get http://tls.test/)" "2.0 2.0 2.0"
for host in plain.test h2c.test tls.test; do
    check_equal "$host $(upgrade $host websocket) $(upgrade $host SPDY/3.1) $(upgrade $host h2c)" "$host 101 101 200"
done

echo "another namespace"
record() { "$KUBECTL" -n kube-system get configmap katena-ingress-claims --ignore-not-found -o "jsonpath={$1}"; }
wait_contains 30 "$NS/shop shop.test" record .data.certificates
service b 18002 | other apply -f - >/dev/null
other create secret tls mine --cert newer.crt --key newer.key >/dev/null
other create ingress mine --rule='shop.test/=b:80' --rule='shop.test/blog*=b:80' --dry-run=client -o json |
    jq '.spec.tls = [{secretName: "mine"}]' | other replace -f - >/dev/null
wait_equal 30 b get http://shop.test/blog
check_equal "$(get http://shop.test/) $(shown shop.test) $(shown barn.farm.test) $(shown own.test)" "a older older newer"
wait_contains 30 "mine SharedHost shop.test" events other
wait_contains 30 "mine Conflict shop.test uses the certificate" events other
node_configure 'ingress-exclusive-hosts: true'
wait_equal 30 a get http://shop.test/blog
check_equal "$(shown shop.test)" older
k delete ingress --all >/dev/null
wait_equal 30 newer shown shop.test
other delete ingress --all >/dev/null
wait_equal 30 "" record .metadata.name
