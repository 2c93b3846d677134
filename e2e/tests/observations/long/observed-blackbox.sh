# Objectives for a Service and for its Ingress agree with Prometheus' blackbox exporter on the same outages. A third objective
# has the default timers.
#
# Tier: release
# Areas: observations
# Tools: blackbox-exporter
. "$ROOT/e2e/lib/observing.sh"
exporter=$ROOT/build/tools/blackbox/usr/bin/prometheus-blackbox-exporter
[ -x "$exporter" ] || skip "the blackbox exporter is missing: run hack/lib/tool blackbox-exporter"
# shellcheck disable=SC2034 # netns.sh's
NET_OPTIONS=()
net_begin 3
net_cluster_start
replicas_start
certificate shop.example 1
k create ingress shop --rule 'shop.example/*=web:80,tls=tls'
echo "modules: {web: {prober: http, timeout: 2500ms}, shop: {prober: http, timeout: 2500ms,
    http: {headers: {Host: shop.example}, tls_config: {ca_file: $PWD/ca.crt, server_name: shop.example}}}}" >blackbox.yaml
net_enter 1
"${ENTER[@]}" "$exporter" --config.file blackbox.yaml --web.listen-address 10.99.0.1:9115 >exporter.out 2>&1 &
exporter_pid=$!
trap 'kill $exporter_pid; net_finish' EXIT
declare -A targets=([web]=http://$(field service/web .spec.clusterIP)/ [shop]=https://10.99.0.2/)
probe() { curl -sf --noproxy '*' "http://10.99.0.1:9115/probe?module=$1&target=${targets[$1]}" | awk '$1 == "probe_success" {print $2}'; }
for name in web shop; do wait_equal 60 1 probe $name; done

# Probes both for a minute. Each phase has files of its own, so that it counts the same however many probes it takes.
phase() {
    local name end=$((SECONDS + 60))
    while [ $SECONDS -lt $end ]; do
        for name in web shop; do probe $name >>"probes-$name-$1"; done
        sleep 0.2
    done
}
objective web '{}'
objective shop '{service: null, ingress: "shop"}'
objective stock '{everySeconds: null, latencyMillis: null}'
rm www/node1/index.html
phase one-pod
rm www/node{2,3}/index.html
phase all-pods
for i in 1 2 3; do cp www/index.html www/node$i/; done
certificate shop.example -1
phase certificate
certificate shop.example 1
rm www/node3/index.html
phase another-pod

# agrees OBJECTIVE TARGET SLOTS: within one slot of the objective, and three standard errors of the exporter's probes.
agrees() {
    local file
    for file in "probes-$2"-*; do jq -s '(add / length) as $p | {$p, variance: ($p * (1 - $p) / length)}' "$file"; done |
        jq -sc --argjson objective "$(series "$1" availability_ratio)" --argjson slots "$3" \
            '{$objective, exporter: (map(.p) | add / 4), error: (1 / $slots + 3 * (map(.variance) | add | sqrt) / 4)}' >result
    echo "$1: $(cat result)"
    jq -e '(.objective - .exporter | fabs) <= .error' result >/dev/null || fail "$1 does not agree with the exporter"
}
agrees web web 48
agrees shop shop 48
agrees stock web 4
