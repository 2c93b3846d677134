# Debian's pebble as the ACME CA of a test. It validates at port 80 of the address that acme_resolve gives a host.
# shellcheck source=e2e/lib/ingress.sh
. "$ROOT/e2e/lib/ingress.sh"
PEBBLE=$ROOT/build/tools/pebble/usr/bin
ACME_SYSTEM_CAS=/etc/ssl/certs/ca-certificates.crt

# acme_begin ADDRESS [SECONDS]: the CA listens there, and its certificates last that long. The mounts are the run's own.
acme_begin() {
    [ -n "${E2E_PRIVATE:-}" ] || skip "it replaces the trusted CAs, which needs mounts of its own"
    ACME_SERVER=https://$1:14000/dir
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=pebble -addext "subjectAltName=IP:$1" \
        -keyout pebble.key -out pebble.crt 2>/dev/null
    mount --bind pebble.crt $ACME_SYSTEM_CAS
    jq -n --arg at "$1" --argjson seconds "${2:-7776000}" '{pebble: {listenAddress: "\($at):14000",
        managementListenAddress: "\($at):15000", certificate: "pebble.crt", privateKey: "pebble.key", httpPort: 80, tlsPort: 443,
        certificateValidityPeriod: $seconds}}' >pebble.json
    "$PEBBLE/pebble-challtestsrv" -dns01 127.0.0.1:8053 -management 127.0.0.1:8055 -defaultIPv4 '' -defaultIPv6 '' \
        -http01 '' -https01 '' -tlsalpn01 '' >dns.log 2>&1 &
    ACME_PROCESSES=($!)
    PEBBLE_VA_NOSLEEP=1 PEBBLE_WFE_NONCEREJECT=10 PEBBLE_AUTHZREUSE=0 "$PEBBLE/pebble" -config pebble.json -dnsserver 127.0.0.1:8053 >pebble.log 2>&1 &
    ACME_PROCESSES+=($!)
    wait_for 60 curl -sf --noproxy '*' -o root.crt "https://$1:15000/roots/0"
}

acme_finish() {
    kill "${ACME_PROCESSES[@]}" || true
    umount $ACME_SYSTEM_CAS || true
}

# acme_resolve HOST ADDRESS
acme_resolve() {
    wait_for 60 curl -sf --noproxy '*' -d "{\"host\": \"$1\", \"addresses\": [\"$2\"]}" http://127.0.0.1:8055/add-a
}

acme_issued() {
    grep -c 'Issued certificate' pebble.log || true
}
