# Client certificates and the allow lists of entry points hold for all that the original controllers apply them to, and no other
# server name or resumed session gets around them. What cannot be enforced is blocked, with an alert.
#
# Tier: full
# Areas: ingress
wait_for 60 node_started
address=$(k get nodes -o 'jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}')
address=${address%% *}
# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
node "$ROOT/e2e/fakes/ingress.mjs" inspect "$address" &
server=$!
finish() {
    kill $server
    k delete ingress --all
    "$KUBECTL" -n kube-system delete --ignore-not-found helmchartconfig traefik
    "$KUBECTL" delete -f "$ROOT/deploy/middleware-crd.yaml"
}
trap finish EXIT
get() { curl -sk -m 20 --noproxy '*' --connect-to ::127.0.0.1: "$@"; }
code() { get -o /dev/null -w '%{http_code}' "$@" || true; }
new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
# client NAME CA
client() {
    openssl req -x509 "${new_key[@]}" -subj "/CN=$1" -CA "$2.crt" -CAkey "$2.key" -addext basicConstraints=CA:false \
        -keyout "$1.key" -out "$1.crt" 2>/dev/null
    cat "$1.key" "$1.crt" >"$1.pem"
}
for ca in staff guests; do openssl req -x509 "${new_key[@]}" -subj /CN=$ca -keyout $ca.key -out $ca.crt 2>/dev/null; done
client ann staff
client gone staff
client guest guests
touch index.txt
printf '[ca]\ndefault_ca=c\n[c]\ndatabase=index.txt\ncertificate=staff.crt\nprivate_key=staff.key\ndefault_md=sha256\n' >ca.cnf
openssl ca -config ca.cnf -revoke gone.crt 2>/dev/null
openssl ca -config ca.cnf -gencrl -crldays 1 -out staff.crl 2>/dev/null
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=shop -addext subjectAltName=DNS:shop.test -keyout shop.key -out shop.crt 2>/dev/null
k create secret generic staff --from-file ca.crt=staff.crt --from-file ca.crl=staff.crl
k create secret generic guests --from-file tls.ca=guests.crt
k create secret tls shop --cert shop.crt --key shop.key
"$KUBECTL" apply -f "$ROOT/deploy/middleware-crd.yaml"

echo "an annotation of one Ingress, for its host; the wildcard has other CAs, and another kind of key"
service a 18006 | k apply -f -
k create ingress shop --rule 'shop.test/*=a:80,tls=shop' --annotation "nginx.ingress.kubernetes.io/auth-tls-secret=$NS/staff"
k create ingress wide --rule '*.test/*=a:80' --annotation nginx.ingress.kubernetes.io/auth-tls-secret=guests
{ ingress shop--api a /api; ingress open a /; } | k apply -f -
wait_equal 60 200 code https://open.test/
wait_equal 60 200 code --cert guest.pem https://any.test/
check_equal "$(code https://shop.test/api) $(code http://shop.test/api) $(code https://any.test/)" "403 308 403"
check_equal "$(get --cert ann.pem -H 'ssl-client-subject-dn: CN=boss' -H 'ssl-client-cert: forged' https://shop.test/api |
    jq -c '.headers | with_entries(select(.key | startswith("ssl-")))')" \
    '{"ssl-client-verify":"SUCCESS","ssl-client-subject-dn":"CN=ann","ssl-client-issuer-dn":"CN=staff"}'
check_equal "$(code --cert guest.pem https://shop.test/) $(code --cert gone.pem https://shop.test/)" "000 000"
check_equal "$(code --cert guest.pem -H 'Host: shop.test' https://any.test/) $(code -H 'Host: shop.test' https://open.test/)" "421 421"
# converse SERVER_NAME OPTION...: the status of a request for that host.
converse() {
    printf 'GET / HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n' "$1" |
        timeout 20 openssl s_client -quiet -connect 127.0.0.1:443 -servername "$@" 2>/dev/null | sed -n '1s/^HTTP.1.1 \(...\).*/\1/p'
}
for version in -tls1_2 -tls1_3; do
    check_equal "$(converse any.test $version -cert guest.pem -sess_out "session$version")" 200
    [ ! -s "session$version" ] || check_equal "$(converse shop.test $version -sess_in "session$version")" 403
done

echo "a connection keeps its certificate across a reload"
coproc KEPT { openssl s_client -quiet -no_ign_eof -connect 127.0.0.1:443 -servername shop.test -cert ann.pem 2>/dev/null; }
exec {from_kept}<&"${KEPT[0]}"
printf 'HEAD / HTTP/1.1\r\nHost: shop.test\r\n\r\n' >&"${KEPT[1]}"
read -r -t 20 -u "$from_kept" line
check_contains "$line" "HTTP/1.1 200"
k delete ingress wide
wait_equal 60 404 code https://any.test/
printf 'GET / HTTP/1.1\r\nHost: shop.test\r\nConnection: close\r\n\r\n' >&"${KEPT[1]}"
check_contains "$(timeout 20 cat <&"$from_kept")" '"ssl-client-subject-dn":"CN=ann"'
k delete ingress shop

echo "the TLSOption default"
wait_for 60 k get middlewares,tlsoptions
k apply -f - <<<'{apiVersion: traefik.io/v1alpha1, kind: TLSOption, metadata: {name: default},
    spec: {minVersion: VersionTLS13, clientAuth: {secretNames: [guests], clientAuthType: RequireAndVerifyClientCert}}}'
wait_equal 60 403 code https://open.test/
check_equal "$(code --cert guest.pem https://open.test/) $(code --cert guest.pem --tls-max 1.2 https://open.test/)" "200 403"

echo "an entry point"
entry_point() {
    "$KUBECTL" apply -f - <<<"{apiVersion: helm.cattle.io/v1, kind: HelmChartConfig, metadata: {name: traefik, namespace: kube-system},
        spec: {valuesContent: 'ports: {web: {middlewares: [$1]}}'}}"
}
middleware office "{ipAllowList: {sourceRange: [$address/32]}}" | k apply -f -
entry_point "$NS-office@kubernetescrd"
wait_equal 60 403 code http://open.test/
check_equal "$(code --interface "$address" http://open.test/)" 200
entry_point bouncer@file
wait_equal 60 503 code --interface "$address" http://open.test/
wait_contains 60 "Ingress $NS/open responds with 503" "$KUBECTL" get --raw /katena/v1/ui/troubles
