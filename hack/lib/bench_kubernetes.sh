# katena beside a kube-apiserver with its etcd, for ./hack/bench --kubernetes. Both get the same requests from the same
# clients, as the administrator, whom fairness holds back on neither side, but for the part that is about it.

# shellcheck disable=SC2154 # hack/bench has set what is used here

KUBERNETES_PARTS=(idle watches lists fairness writes custom objects definitions programs)
kube_port=17444
kube_pid=

kube_ready() {
    "$KUBECTL" "${kube_options[@]}" get --raw /readyz >/dev/null 2>&1
}

# start_kube DIR [ETCD-URLS]: it takes katena's clients. Without the URLs it gets an etcd of its own.
start_kube() {
    [ $# = 2 ] || PATH=$1:$PATH start_etcd
    openssl genrsa -out "$work/accounts.key" 2048 2>/dev/null
    "$1/kube-apiserver" --etcd-servers "${2:-http://127.0.0.1:$etcd_port}" --bind-address 127.0.0.1 --secure-port $kube_port \
        --advertise-address 192.0.2.1 --endpoint-reconciler-type none --cert-dir "$work/kube" \
        --client-ca-file "$work/ca.pem" --authorization-mode Node,RBAC --service-cluster-ip-range 10.43.0.0/16 \
        --service-account-issuer https://kubernetes.default.svc --service-account-key-file "$work/accounts.key" \
        --service-account-signing-key-file "$work/accounts.key" >>"$work/kube.log" 2>&1 &
    kube_pid=$!
    kube_options=(--server "https://127.0.0.1:$kube_port" --insecure-skip-tls-verify)
    until kube_ready; do
        [ -e "/proc/$kube_pid" ] || { tail "$work/kube.log" >&2; die "kube-apiserver ended"; }
        sleep 0.5
    done
}

stop_kube() {
    [ -n "$kube_pid" ] || return 0
    kill -KILL "$kube_pid" 2>/dev/null || true # it would wait for its watches
    wait "$kube_pid" 2>/dev/null || true
    kube_pid=
}

kube_load() {
    BENCH_PORT=$kube_port "$load" "$@"
}

# at_both KUBECTL-ARGUMENT...
at_both() {
    "$KUBECTL" "$@" >/dev/null
    "$KUBECTL" "${kube_options[@]}" "$@" >/dev/null
}

# pair LABEL OURS THEIRS
pair() {
    row "$1" "$2" "$3" "$(ratio "$2" "$3")"
}

# median_of FIELD COMMAND...: of three runs of a load, by that field of its line.
median_of() {
    for _ in 1 2 3; do "${@:2}" 2>/dev/null; done | awk -v n="$1" '{ print $n }' | sort -n | sed -n 2p
}

kube_rss_kib() {
    echo $(($(rss_kib "$kube_pid") + $(rss_kib "$etcd_pid")))
}

memory_row() {
    sleep 10 # for what is given back
    pair "$1" $(($(rss_kib "$katena_pid") / 1024)) $(($(kube_rss_kib) / 1024))
    pair "  of it anonymous" $(($(anon_kib "$katena_pid") / 1024)) $((($(anon_kib "$kube_pid") + $(anon_kib "$etcd_pid")) / 1024))
}

kubernetes_idle() {
    heading "resident memory, with etcd's" Kubernetes
    memory_row "idle, MiB"
}

kubernetes_objects() {
    heading "resident memory, with etcd's" Kubernetes
    katena_load katena-fill 100000 >/dev/null
    kube_load katena-fill 100000 >/dev/null
    memory_row "with 100,000 x 1 KiB more, MiB"
}

# rates OPERATION CLIENTS: in turns; each side's rate in the middle of three.
rates() {
    : >"$work/ours"
    : >"$work/theirs"
    for _ in 1 2 3; do
        katena_load "$1" "$2" "$seconds" >>"$work/ours"
        kube_load "$1" "$2" "$seconds" >>"$work/theirs"
    done
    for side in ours theirs; do sort -n "$work/$side" | awk 'NR == 2 { print $1 }'; done
}

# cpu_us PID...: the processor time that they have taken.
cpu_us() {
    local pid
    for pid; do cat "/proc/$pid/stat"; done | awk -v hz="$(getconf CLK_TCK)" '{ ticks += $14 + $15 } END { printf "%.0f", ticks * 1e6 / hz }'
}

# verb_rows VERB CLIENTS. The clients take some of the same processors, and so a larger share from the faster server.
verb_rows() {
    local both ours theirs
    ours=$(cpu_us "$katena_pid") theirs=$(cpu_us "$kube_pid" "$etcd_pid")
    mapfile -t both < <(rates "katena-$1" "$2")
    pair "$1, $2 at a time" "${both[@]}"
    pair "  the server's processor time for one, us" \
        $((($(cpu_us "$katena_pid") - ours) / $(awk '{ n += $4 } END { print n }' "$work/ours"))) \
        $((($(cpu_us "$kube_pid" "$etcd_pid") - theirs) / $(awk '{ n += $4 } END { print n }' "$work/theirs")))
}

kubernetes_writes() {
    local verb clients sync floor
    heading "writes of 1 KiB per second" Kubernetes
    for verb in create update patch apply; do
        for clients in 1 16 64; do verb_rows $verb $clients; done
    done
    heading "one client, p50 us" "get + sync"
    sync=$(median_of 2 "$load" bare-sync "$work/synced" 1000)
    floor=$(($(median_of 2 katena_load katena-get 1 1) + sync))
    for verb in create update patch apply; do pair "$verb" "$(median_of 2 katena_load "katena-$verb" 1 1)" "$floor"; done
    pair "a dry run and a sync: no chain" $(($(median_of 2 katena_load katena-dry 1 1) + sync)) "$floor"
    pair "two signatures alone" "$(median_of 2 "$load" bare-sign 2 1000)" "$floor"
}

# list_row LABEL QUERY [TYPE]
list_row() {
    local side times=()
    for side in katena_load kube_load; do
        times+=("$(ratio "$(BENCH_ACCEPT=application/${3:-json} median_of 2 "$side" katena-list "/api/v1/namespaces/bench/pods$2" 9)" 1000)")
    done
    pair "$1" "${times[@]}"
}

# first_list_row LABEL SELECTOR KEY KEY KEY: the first list that asks for a label or field makes katena's index of it, for
# a namespace or for all. Of these six, the slower one in the middle counts.
first_list_row() {
    local side key scope times=()
    for side in katena_load kube_load; do
        times+=("$(for key in "${@:3}"; do
            for scope in /namespaces/bench ""; do "$side" katena-list "/api/v1$scope/pods?$2=$key%3Dother" 1 2>/dev/null; done
        done | sort -nk2 | awk 'NR == 4 { printf "%.2f", $2 / 1000 }')")
    done
    pair "$1" "${times[@]}"
}

pods_at_both() {
    [ -n "${pods_made:-}" ] || kube_load katena-pods 10000 >/dev/null
    make_pods
}

kubernetes_lists() {
    local type
    heading "lists of 10,000 pods, p50 ms" Kubernetes
    pods_at_both
    first_list_row "the very first by a label, json" labelSelector app tier track
    first_list_row "the very first by a field, json" fieldSelector spec.schedulerName spec.restartPolicy status.phase
    list_row "in pages of 500, json" "?limit=500"
    for type in json vnd.kubernetes.protobuf; do
        list_row "whole, ${type##*.}" "" $type
        list_row "32 by a label, ${type##*.}" "?labelSelector=app%3Dfew" $type
        list_row "32 by a field, ${type##*.}" "?fieldSelector=spec.schedulerName%3Dfew" $type
    done
}

# make_user NAME: $work/NAME.key and NAME.crt, of one who may do all and is not exempt.
make_user() {
    openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$work/$1.key" -subj "/CN=$1" 2>/dev/null |
        jq -Rs --arg name "$1" '{apiVersion: "certificates.k8s.io/v1", kind: "CertificateSigningRequest", metadata: {name: $name},
            spec: {request: @base64, signerName: "kubernetes.io/kube-apiserver-client", usages: ["client auth"]}}' |
        "$KUBECTL" create -f - >/dev/null
    "$KUBECTL" certificate approve "$1" >/dev/null
    "$KUBECTL" wait "csr/$1" --for 'jsonpath={.status.certificate}' >/dev/null
    "$KUBECTL" get "csr/$1" -o 'jsonpath={.status.certificate}' | base64 -d >"$work/$1.crt"
    at_both create clusterrolebinding "$1" --clusterrole cluster-admin --user "$1"
}

# calm_beside PORT [RESOURCE CURL-OPTION...]: the p50 and p99 of a calm user's gets, and of his updates, in milliseconds,
# while another one asks for that on 256 connections.
calm_beside() {
    local greedy='' verb
    if [ $# -gt 1 ]; then
        timeout 60 curl -sk --http1.1 --parallel --parallel-immediate --parallel-max 256 --cert "$work/greedy.crt" \
            --key "$work/greedy.key" "${@:3}" "https://127.0.0.1:$1/api/v1/namespaces/bench/$2?n=[1-999999]" >/dev/null 2>&1 &
        greedy=$!
        sleep 3 # its connections are made
    fi
    for verb in calm update; do
        BENCH_PORT=$1 BENCH_CERT=$work/calm.crt BENCH_KEY=$work/calm.key "$load" "katena-$verb" 1 $((2 * ${seconds%.*} + 2)) |
            awk '{ printf "%.2f %.2f ", $2 / 1000, $3 / 1000 }' || printf 'refused refused '
    done
    echo
    [ -z "$greedy" ] || kill "$greedy"
}

# fairness_rows LABEL [RESOURCE CURL-OPTION...]
fairness_rows() {
    local ours theirs i labels=("$1: get, p50" "  p99" "  update, p50" "  p99")
    read -ra ours < <(calm_beside "$katena_port" "${@:2}")
    read -ra theirs < <(calm_beside $kube_port "${@:2}")
    for i in 0 1 2 3; do pair "${labels[i]}" "${ours[i]}" "${theirs[i]}"; done
}

kubernetes_fairness() {
    heading "a calm user beside a greedy one, ms" Kubernetes
    pods_at_both
    make_user calm
    make_user greedy
    fairness_rows "alone"
    fairness_rows "beside gets" configmaps/one
    fairness_rows "beside creates" configmaps --json '{"metadata": {"generateName": "wild-"}}'
    fairness_rows "beside lists of all pods" pods
}

# watching LOAD PID COUNT: milliseconds until all are told, and KiB for each.
watching() {
    local before during
    before=$(rss_kib "$2")
    during=$("$1" katena-watch "$3" 20 2>&1 >"$work/watch.out" | { read -r _ && rss_kib "$2" && cat >&2; })
    ratio "$(awk '{ print $2 }' "$work/watch.out")" 1000
    echo " $(ratio $((during - before)) "$3")"
}

kubernetes_watches() {
    local count ours theirs
    ulimit -n "$(ulimit -Hn)"
    for count in 1000 10000; do
        heading "$count watchers, each with its connection" Kubernetes
        read -ra ours < <(watching katena_load "$katena_pid" $count)
        read -ra theirs < <(watching kube_load "$kube_pid" $count)
        pair "from a write until all are told, p50 ms" "${ours[0]}" "${theirs[0]}"
        pair "memory for each, KiB" "${ours[1]}" "${theirs[1]}"
        [ $count != 1000 ] || pair "the first of these beside bare sends" "${ours[0]}" "$(ratio "$(median_of 2 "$load" bare-watch $count 20)" 1000)"
    done
}

# definition PLURAL KIND SPEC-SCHEMA
definition() {
    printf '{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "%s.bench.example"},
 "spec": {"group": "bench.example", "scope": "Namespaced", "names": {"plural": "%s", "kind": "%s"},
  "versions": [{"name": "v1", "served": true, "storage": true,
   "schema": {"openAPIV3Schema": {"type": "object", "properties": {"spec": %s}}}}]}}\n' "$1" "$1" "$2" "$3"
}

kubernetes_custom() {
    local custom built_in
    definition shelves Shelf '{"type": "object", "x-kubernetes-validations": [{"rule": "self.least <= self.most"}],
        "properties": {"least": {"type": "integer", "minimum": 0}, "most": {"type": "integer"}, "v": {"type": "string",
        "maxLength": 1024, "x-kubernetes-validations": [{"rule": "self.startsWith(\"a\")"}]}}}' >"$work/shelves.json"
    at_both create -f "$work/shelves.json"
    at_both wait crd/shelves.bench.example --for condition=Established
    mapfile -t custom < <(rates katena-custom 16)
    mapfile -t built_in < <(rates katena-create 16)
    heading "creates per second, 16 at a time" Kubernetes
    pair "custom resources with two rules of CEL" "${custom[@]}"
    row "  their share of the rate of ConfigMaps" "$(ratio "${custom[0]}" "${built_in[0]}")" "$(ratio "${custom[1]}" "${built_in[1]}")" -
}

# katena alone, with nothing else in it: kube-apiserver would take minutes. The 16 definitions of cert-manager 1.19 and
# Prometheus' operator 0.85 have 170 KB on average, and 18 KB when they are compressed. So have these.
kubernetes_definitions() {
    local text fields schema before i
    text=$(head -c 330 /dev/urandom | base64 -w 0)
    fields=$(head -c 16200 /dev/urandom | base64 -w 72 |
        awk -v text="$text" '{ printf "\"f%d\": {\"type\": \"string\", \"description\": \"%s%s\"}\n", NR, $0, text }' | paste -sd, -)
    schema="{\"type\": \"object\", \"properties\": {$fields}}"
    stop_katena
    data=$work/definitions start_katena --control-plane-only
    before=$(anon_kib "$katena_pid")
    for i in $(seq 500); do definition "things$i" "Thing$i" "$schema"; done | "$KUBECTL" create --validate=false -f - >/dev/null
    "$KUBECTL" wait crd/things500.bench.example --for condition=Established >/dev/null
    sleep 10
    heading "500 definitions of 170 KB that nobody uses" -
    row "anonymous memory, MiB" $((($(anon_kib "$katena_pid") - before) / 1024)) - -
    stop_katena
    start_katena --control-plane-only
}

bench_objects() {
    at_both -n bench create configmap one --from-literal=v="$(head -c 900 /dev/zero | tr '\0' x)"
}

# cluster_rows CLIENT: katena_load and kube_load have its credentials.
cluster_rows() {
    local verb clients both
    heading "$1 on three servers, per second" Kubernetes
    for verb in get create update; do
        for clients in 1 64; do
            mapfile -t both < <(rates "katena-$verb" $clients)
            pair "${verb}s, $clients at a time" "${both[@]}"
        done
    done
}

# The administrator and a service account on three servers, and on one kube-apiserver with three members of etcd. Both sides are new clusters.
kubernetes_programs() {
    local katena_token kube_token
    stop_kube
    stop_etcd
    cluster_begin 3
    PATH=$kubernetes:$PATH cluster_start_all_etcd
    start_kube "$kubernetes" http://127.0.0.1:19001,http://127.0.0.1:19002,http://127.0.0.1:19003
    "$KUBECTL" "${kube_options[@]}" create namespace bench >/dev/null
    bench_objects
    at_both -n bench create serviceaccount program
    at_both -n bench create rolebinding program --clusterrole cluster-admin --serviceaccount bench:program
    katena_token=$("$KUBECTL" -n bench create token program)
    kube_token=$("$KUBECTL" "${kube_options[@]}" -n bench create token program)
    # shellcheck disable=SC2317 # in the place of those that the rates call
    (
        katena_load() { BENCH_HOST=$(cluster_host 1) BENCH_PORT=$katena_port "$load" "$@"; }
        cluster_rows "the administrator"
        export BENCH_CERT='' BENCH_KEY=''
        katena_load() { BENCH_HOST=$(cluster_host 1) BENCH_PORT=$katena_port BENCH_TOKEN=$katena_token "$load" "$@"; }
        kube_load() { BENCH_PORT=$kube_port BENCH_TOKEN=$kube_token "$load" "$@"; }
        cluster_rows "a service account"
    )
    stop_kube
    cluster_end
    start_kube "$kubernetes"
}

# bench_kubernetes DIR [PART...]
bench_kubernetes() {
    local part wanted=("${@:2}")
    [ ${#wanted[@]} -gt 0 ] || wanted=("${KUBERNETES_PARTS[@]}")
    for part in "${wanted[@]}"; do declare -F "kubernetes_$part" >/dev/null || die "no such part: $part (${KUBERNETES_PARTS[*]})"; done
    [[ -x $1/kube-apiserver && -x $1/etcd ]] || die "$1 has to have the programs kube-apiserver and etcd"
    start_katena --control-plane-only
    start_kube "$1"
    at_both create namespace bench
    "$KUBECTL" "${kube_options[@]}" -n bench create serviceaccount default >/dev/null
    bench_objects
    echo "$(uname -sr), $(nproc) cores, $(date -u +%F); $("$1/kube-apiserver" --version), $("$1/etcd" --version | sed -n 1p)"
    for part in "${wanted[@]}"; do "kubernetes_$part"; done
}
