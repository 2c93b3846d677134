# A server orders certificates while only an agent serves Ingresses. A certificate that a tenant has put into a Secret does not
# make its order a renewal, which would be exempt from the limits that all namespaces share.
#
# Tier: long
# Areas: agents, ingress
# Tools: pebble
. "$ROOT/e2e/lib/agents.sh"
# shellcheck source=e2e/lib/acme.sh
. "$ROOT/e2e/lib/acme.sh"
net_begin 2
address=10.99.0.254
node "$ROOT/e2e/fakes/ingress.mjs" serve $address &
server=$!
trap 'kill $server; acme_finish; net_finish' EXIT
acme_begin $address
NET_OPTIONS=(--disable ingress)
net_node_start 1
net_agent_start 2
one() { nk 1 "$@"; }
one label node node2 katena.io/allow-ingress=true
get() { curl -s -m 10 --noproxy '*' --connect-to ::10.99.0.2: --cacert root.crt "$@"; }
record() { one -n kube-system get configmap katena-ingress-acme -o "jsonpath={.data.$1}"; }
for host in shop expired valid; do acme_resolve $host.test 10.99.0.2; done
ingress_settings one acme-email=ann@shop.test "acme-server=$ACME_SERVER"
{
    service a 18001
    ingress shop a / 'katena.io/acme: "true"'
} | one apply -f -
wait_equal 240 a get https://shop.test/

echo "the namespace has had its share of new orders"
wait_contains 60 '"due"' record attempts
one -n kube-system patch configmap katena-ingress-acme -p "$(jq -nc '{data: {attempts:
    ([range(150) | {time: (now | floor), secret: "default/s\(.)", hosts: ["h\(.).test"]}] | tojson)}}')"
# plant NAME DAYS
plant() {
    openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" -addext "subjectAltName=DNS:$1.test" \
        -keyout "$1.key" -out "$1.csr" 2>/dev/null
    openssl x509 -req -in "$1.csr" -key "$1.key" -days "$2" -copy_extensions copy -out "$1.crt"
    one create secret tls "acme-$1.test" --cert "$1.crt" --key "$1.key"
    one label secret "acme-$1.test" katena.io/acme=true
    ingress "$1" a / 'katena.io/acme: "true"' | one apply -f -
}
plant valid 90
wait_equal 60 a get --cacert valid.crt https://valid.test/
plant expired -1
wait_contains 60 "no certificate for expired.test: this namespace has had its share" record failures
one delete secret acme-valid.test
wait_contains 60 "no certificate for valid.test: this namespace has had its share" record failures
check_equal "$(acme_issued)" 1

echo "what a release before 0.11.0 has ordered is taken from its Secret"
one create secret tls acme-valid.test --cert valid.crt --key valid.key --dry-run=client -o json |
    jq '.metadata.labels = {"katena.io/acme": "true"}' | one create -f -
one -n kube-system patch configmap katena-ingress-acme -p '{"data": {"account": "of 0.10.1"}}'
one delete ingress expired
wait_equal 60 "" record account
one delete secret acme-valid.test
wait_equal 120 a get https://valid.test/

echo "a host that has had a certificate from the CA is exempt"
one delete secret acme-shop.test
wait_equal 120 3 acme_issued
