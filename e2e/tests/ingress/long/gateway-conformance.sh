# The conformance suite of the Gateway API, unchanged, against two nodes with a pool of addresses. It runs the tests of
# the features that the class lists. Arguments for it go into GATEWAY_OPTIONS, such as `--run-test HTTPRouteCORS`.
# WRITE_PAGE=1 writes docs/results/gateway-api.md.
#
# Tier: release
# Areas: ingress
# Tools: gateway-api, gateway-conformance
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
suite=$TOOLS/gateway-api
net_begin 2
# shellcheck disable=SC2034 # net_spawn reads it
NET_OPTIONS=(--load-balancer-pool 10.99.0.100-10.99.0.200)
for i in 1 2; do
    mkdir -p "$(net_dir "$i")"
    cp -r "$suite/images" "$(net_dir "$i")/"
    net_node_start "$i"
done
nk 1 apply --server-side -f "$suite/gateway-api.yaml" >/dev/null
wait_for 120 nk 1 wait --for=condition=Accepted gatewayclass/katena

read -ra options <<<"${GATEWAY_OPTIONS:-}"
rc=0
KUBECONFIG=$(net_config 1) env -u http_proxy -u https_proxy -u HTTP_PROXY -u HTTPS_PROXY \
    "$suite/conformance.test" -test.v -test.timeout 50m -test.parallel 8 -test.run '^TestConformance$' \
    --gateway-class katena --conformance-profiles GATEWAY-HTTP,GATEWAY-GRPC,GATEWAY-TLS \
    --usable-address 10.99.0.200 --unusable-address 192.0.2.1 --report-output report.yaml \
    --organization katena --project katena --url http://localhost --contact katena \
    --version "$("$KATENA" version | grep -om1 '[0-9]*\.[0-9]*\.[0-9]*')" "${options[@]}" >suite.log 2>&1 || rc=$?
[ -z "${KEEP_LOGS:-}" ] || cp suite.log "$KEEP_LOGS"
grep -aE '^ *--- FAIL' suite.log | head -40 || true
[ $rc = 0 ] || fail "the suite has failed: $(tail -5 suite.log | cut -c1-300)"
[ ${#options[@]} = 0 ] || exit 0

check_equal "$(grep -c '^    result: success$' report.yaml)" 6 # core and extended, of each profile
if [ -n "${WRITE_PAGE:-}" ]; then
    page=$ROOT/docs/results/gateway-api.md
    sed -i '/^```yaml$/,$d' "$page"
    printf '%s\n' '```yaml' "$(sed -e '/^  url:/d' -e '/^  contact:/,+1d' report.yaml)" '```' >>"$page"
fi
