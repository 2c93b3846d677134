# A certificate of one's own: who asks for its names gets it, pods and nodes get the cluster's, and a new one is taken.
#
# Tier: long
# Areas: security
trap members_finish EXIT
# certify NAME ALTERNATIVE_NAMES
certify() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj "/CN=$1" -addext "subjectAltName=$2" \
        -keyout "$1.key" -out "$1.crt" 2>/dev/null
}
certify own 'DNS:*.shop.test,DNS:localhost,DNS:member-1,DNS:kubernetes.default.svc'
certify next DNS:api.shop.test
certify nameless IP:127.0.0.1
server=("$KATENA" server --control-plane-only --data-dir unused)
check_fails "must be set together" "${server[@]}" --tls-cert-file own.crt
check_fails "do not match" "${server[@]}" --tls-cert-file own.crt --tls-private-key-file next.key
check_fails "no DNS name" "${server[@]}" --tls-cert-file nameless.crt --tls-private-key-file nameless.key

member_start 1 --tls-cert-file "$PWD/own.crt" --tls-private-key-file "$PWD/own.key"
cluster=$(member_dir 1)/pki/ca.crt
# trusted NAME CA [OPTION...]
trusted() { curl -sSf --noproxy '*' --connect-to ::127.0.0.1: --cacert "$2" "${@:3}" "https://$1:$MEMBER_PORT/readyz"; }
trusted api.shop.test own.crt
trusted member-1 own.crt
trusted member-1 "$cluster" --no-alpn
trusted kubernetes.default.svc "$cluster"
trusted 127.0.0.1 "$cluster"
check_contains "$(mk 1 --tls-server-name api.shop.test --certificate-authority own.crt auth whoami)" system:admin
member_start 2 --join "https://localhost:$MEMBER_PORT" --token "$(member_token 1)"

echo "half of a new pair is not taken, the whole is"
cp own.crt before.crt
cp next.crt own.crt
kill -USR2 "$(member_pid 1)"
wait_for 30 grep -q "the reload is refused" "$(member_log 1)"
trusted api.shop.test before.crt
cp next.key own.key
members_check_certificates
wait_for 60 trusted api.shop.test next.crt
