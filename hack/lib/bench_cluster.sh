# Three nodes of katena beside three of etcd, for ./hack/bench.

cluster_katena=()
cluster_etcd=()
etcd_scheme=http
etcd_options=() # what makes it https

cluster_host() {
    echo "127.0.0.$((20 + $1))"
}

# cluster_start_katena I [OPTION...]: node I (1 to 3), again or for the first time.
cluster_start_katena() {
    local i=$1 options=()
    shift
    if [ "$i" != 1 ] && [ ! -d "$work/cluster$i" ]; then
        options=(--join "https://$(cluster_host 1):$katena_port"
            --token "$("$ROOT/build/katena" token create --data-dir "$work/cluster1" 2>>"$work/cluster.log" | tail -1)")
    fi
    # Who was killed has its directory until it is gone.
    while [ -n "${cluster_katena[i]:-}" ] && [ -e "/proc/${cluster_katena[i]}" ]; do sleep 0.01; done
    "$ROOT/build/katena" server --control-plane-only --data-dir "$work/cluster$i" --node-name "bench$i" \
        --bind-address "$(cluster_host "$i")" --https-listen-port $katena_port "${options[@]}" "$@" \
        >>"$work/cluster$i.log" 2>&1 &
    cluster_katena[i]=$!
    disown # that it is killed is no news
    until curl -ksf -o /dev/null "https://$(cluster_host "$i"):$katena_port/readyz"; do
        [ -e "/proc/${cluster_katena[i]}" ] || { tail "$work/cluster$i.log" >&2; die "node $i ended"; }
        sleep 0.1 # curl takes CPU time from the nodes
    done
}

# From now on etcd is started as Kubernetes runs it: clients and peers show certificates, over TLS.
cluster_secure_etcd() {
    local pem="$work/etcd.pem" key="$work/etcd.key"
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 30 -subj /CN=etcd \
        -addext subjectAltName=IP:127.0.0.1 -keyout "$key" -out "$pem" 2>>"$work/cluster.log"
    etcd_scheme=https
    etcd_options=(--cert-file "$pem" --key-file "$key" --trusted-ca-file "$pem" --client-cert-auth
        --peer-cert-file "$pem" --peer-key-file "$key" --peer-trusted-ca-file "$pem" --peer-client-cert-auth)
}

cluster_clear_etcd() {
    etcd_scheme=http
    etcd_options=()
}

# etcd_curl NODE PATH [OPTION...]
etcd_curl() {
    local node=$1 path=$2
    shift 2
    curl -s --cacert "$work/etcd.pem" --cert "$work/etcd.pem" --key "$work/etcd.key" "$@" \
        "$etcd_scheme://127.0.0.1:1900$node$path"
}

# cluster_etcd_load NODE ARGUMENT...: the load on a node of etcd.
cluster_etcd_load() {
    local node=$1 pem='' key=''
    shift
    if [ $etcd_scheme = https ]; then
        pem="$work/etcd.pem"
        key="$work/etcd.key"
    fi
    BENCH_HOST=127.0.0.1 BENCH_PORT=1900$node BENCH_CA=$pem BENCH_CERT=$pem BENCH_KEY=$key "$load" "$@"
}

cluster_start_etcd() {
    local i=$1 name state=new peers
    name=$(tr 123 abc <<<"$i")
    peers=$(printf '%s=%s://127.0.0.1:1800%s,' a $etcd_scheme 1 b $etcd_scheme 2 c $etcd_scheme 3)
    [ ! -d "$work/etcd$i" ] || state=existing
    etcd --name "$name" --data-dir "$work/etcd$i" --initial-cluster-state $state --initial-cluster "${peers%,}" \
        --listen-client-urls "$etcd_scheme://127.0.0.1:1900$i" \
        --advertise-client-urls "$etcd_scheme://127.0.0.1:1900$i" \
        --listen-peer-urls "$etcd_scheme://127.0.0.1:1800$i" \
        --initial-advertise-peer-urls "$etcd_scheme://127.0.0.1:1800$i" "${etcd_options[@]}" \
        >>"$work/etcd$i.log" 2>&1 &
    cluster_etcd[i]=$!
    disown
}

cluster_wait_etcd() {
    local i
    for i in 1 2 3; do
        until etcd_curl "$i" /health | grep -q true; do sleep 0.01; done
    done
}

cluster_start_all_etcd() {
    local i
    for i in 1 2 3; do cluster_start_etcd $i; done
    cluster_wait_etcd
}

cluster_stop_etcd() {
    local pid
    for pid in "${cluster_etcd[@]}"; do
        kill "$pid" 2>/dev/null || true
        while [ -e "/proc/$pid" ]; do sleep 0.02; done
    done
    cluster_etcd=()
    rm -rf "$work"/etcd[123]
}

cluster_stop() {
    local pid
    cluster_stop_etcd
    for pid in "${cluster_katena[@]}"; do
        kill "$pid" 2>/dev/null || true
        kill -CONT "$pid" 2>/dev/null || true
        while [ -e "/proc/$pid" ]; do sleep 0.02; done
    done
    cluster_katena=()
}

# The number of the etcd node that leads, asked of a node.
cluster_etcd_leader() {
    local i status
    for i in 1 2 3; do
        status=$(etcd_curl "$i" /v3/maintenance/status -X POST -d '{}') || continue
        if [ "$(jq -r '.leader == .header.member_id' <<<"$status" 2>/dev/null)" = true ]; then
            echo "$i"
            return
        fi
    done
}

# The number of the node that produces blocks at the moment.
cluster_producer() {
    "$ROOT/build/katena" node list --data-dir "$work/cluster$1" -o json |
        jq -r '.items[] | select(.producer) | .name' | sed 's/^bench//'
}

median() {
    sort -n | awk '{v[NR] = $1} END {print v[int((NR + 1) / 2)]}'
}

highest() {
    sort -n | tail -1
}

cluster_failover() {
    local round leader producer other
    : >"$work/ours"
    : >"$work/theirs"
    for round in $(seq "${FAILOVERS:-9}"); do
        producer=$(cluster_producer 1)
        other=$((producer % 3 + 1))
        python3 "$ROOT/test/bench/failover.py" katena "https://$(cluster_host $other):$katena_port" \
            "$BENCH_CA" "$BENCH_CERT" "$BENCH_KEY" "${cluster_katena[producer]}" >>"$work/ours"
        cluster_start_katena "$producer"
        leader=$(cluster_etcd_leader)
        other=$((leader % 3 + 1))
        python3 "$ROOT/test/bench/failover.py" etcd "http://127.0.0.1:1900$other" "${cluster_etcd[leader]}" >>"$work/theirs"
        cluster_start_etcd "$leader"
        cluster_wait_etcd
        sleep 1
    done
    row "kill -9 of the producer to a write, p50 ms" "$(median <"$work/ours")" "$(median <"$work/theirs")" \
        "$(ratio "$(median <"$work/ours")" "$(median <"$work/theirs")")"
    row "  the slowest of ${FAILOVERS:-9}, ms" "$(highest <"$work/ours")" "$(highest <"$work/theirs")" \
        "$(ratio "$(highest <"$work/ours")" "$(highest <"$work/theirs")")"
}

cluster_metric() {
    curl -s --cacert "$BENCH_CA" --cert "$BENCH_CERT" --key "$BENCH_KEY" "https://$(cluster_host 1):$katena_port/metrics" |
        awk -v name="^$1" '$0 ~ name {sum += $2} END {printf "%d\n", sum}'
}

cluster_idle() {
    local pid=${cluster_katena[1]} bytes cpu disk
    sleep "$WEAR_REST_S" # a checkpoint has been written
    bytes=$(cluster_metric katena_peer_sent_bytes)
    cpu=$(awk '{print $14 + $15}' "/proc/$pid/stat")
    disk=$(awk '/^write_bytes/ {print $2}' "/proc/$pid/io")
    sleep 30
    # Before anything is asked: a reader enters itself into a page of LMDB's lock.mdb, which goes to the disk later.
    disk=$(($(awk '/^write_bytes/ {print $2}' "/proc/$pid/io") - disk))
    cpu=$(($(awk '{print $14 + $15}' "/proc/$pid/stat") - cpu))
    row "idle: bytes sent per minute and link" $((($(cluster_metric katena_peer_sent_bytes) - bytes) * 2 / 2)) - -
    row "idle: CPU of a node, % of a core" "$(ratio "$cpu" 30)" - -
    row "idle: bytes written to disk" "$disk" - -
}

# cluster_begin COUNT: a new cluster of so many nodes, with the namespace of the loads.
cluster_begin() {
    local i
    for i in $(seq "$1"); do cluster_start_katena "$i"; done
    use_kubeconfig "$work/cluster1/kubeconfig"
    "$KUBECTL" create namespace bench >/dev/null
    until "$KUBECTL" -n bench get serviceaccount default >/dev/null 2>&1; do sleep 0.1; done
}

cluster_end() {
    cluster_stop
    rm -rf "$work"/cluster[1-4]
    use_kubeconfig "$work/katena/kubeconfig"
}

# cluster_fill I COUNT
cluster_fill() {
    BENCH_HOST=$(cluster_host "$1") BENCH_PORT=$katena_port "$load" katena-fill "$2" >/dev/null
}

# cluster_get I PATH
cluster_get() {
    curl -sf --cacert "$BENCH_CA" --cert "$BENCH_CERT" --key "$BENCH_KEY" "https://$(cluster_host "$1"):$katena_port$2"
}

# cluster_count I: of the ConfigMaps that the loads have created. jq would take longer to start than the request.
cluster_count() {
    cluster_get "$1" '/api/v1/namespaces/bench/configmaps?limit=1' | sed -n 's/.*"remainingItemCount": *\([0-9]*\).*/\1/p'
}

# cluster_timed COMMAND...: sets took_ms, and cpu_ms of all nodes together.
cluster_timed() {
    local began cpu
    cpu=$(cpu_us "${cluster_katena[@]}")
    began=$(date +%s%3N)
    "$@"
    took_ms=$(($(date +%s%3N) - began))
    cpu_ms=$((($(cpu_us "${cluster_katena[@]}") - cpu) / 1000))
}

verify_state() {
    "$ROOT/build/katena" chain verify --state --data-dir "$work/cluster1" >/dev/null
}

# Until a fourth node is ready, with all of the state. It has to hash that at least, as a verification does.
bench_join() {
    local count=${JOIN_OBJECTS:-200000} floor_ms
    heading "a fourth node joins" verifying
    cluster_begin 3
    cluster_fill 1 "$count"
    sleep 6 # a checkpoint has been written
    cluster_timed verify_state
    floor_ms=$took_ms
    cluster_timed cluster_start_katena 4
    pair "with $count ConfigMaps, ms" "$took_ms" "$floor_ms"
    row "  CPU of all nodes, ms" "$cpu_ms" - -
    cluster_end
}

# cluster_side I...: only these nodes run, and they have noticed that.
cluster_side() {
    local i
    kill -STOP "${cluster_katena[@]}"
    for i; do kill -CONT "${cluster_katena[i]}"; done
    sleep 10
}

# cluster_heal COUNT: until each node has so many ConfigMaps.
cluster_heal() {
    local i deadline=$((SECONDS + 600))
    kill -CONT "${cluster_katena[@]}"
    for i in 1 2 3; do
        until [ "$(cluster_count $i)" = "$1" ]; do
            [ $SECONDS -lt $deadline ] || die "node $i has $(cluster_count $i) of $1 ConfigMaps"
            sleep 0.1
        done
    done
}

# The sides of the partition run one after the other, so each has the whole machine for its writes.
bench_merge() {
    local count=${MERGE_CHANGES:-10000} total writing_ms writing_cpu_ms
    heading "two nodes and one merge" writing
    cluster_begin 3
    until cluster_whole; do sleep 0.1; done
    cluster_side 1 2
    cluster_timed cluster_fill 1 "$count"
    total=$(cluster_count 1) writing_ms=$took_ms writing_cpu_ms=$cpu_ms
    sleep 1 # its blocks are final
    cluster_side 3
    cluster_timed cluster_fill 3 "$count"
    total=$((total + $(cluster_count 3))) writing_ms=$((writing_ms + took_ms)) writing_cpu_ms=$((writing_cpu_ms + cpu_ms))
    cluster_timed cluster_heal $total
    pair "$count changes on each side, ms" "$took_ms" $writing_ms
    pair "  CPU of all nodes, ms" "$cpu_ms" $writing_cpu_ms
    cluster_end
}

bench_cluster() {
    heading "three nodes: create a ConfigMap / put, 1 KiB"
    echo "each round through another node, of katena as of etcd:"
    stop_katena
    stop_etcd
    cluster_secure_etcd
    cluster_start_all_etcd
    cluster_begin 3
    local leader final round=1
    # The round is that of alternate.
    katena_load() {
        BENCH_HOST=$(cluster_host "$round") BENCH_PORT=$katena_port "$load" "$@"
    }
    etcd_load() {
        cluster_etcd_load "$round" "$@"
    }
    echo "etcd over TLS, as Kubernetes runs it:"
    write_rows
    leader=$(cluster_etcd_leader)
    etcd_load() {
        cluster_etcd_load "$leader" "$@"
    }
    echo "etcd over TLS, through its leader:"
    write_rows
    cluster_stop_etcd
    cluster_clear_etcd
    cluster_start_all_etcd
    etcd_load() {
        cluster_etcd_load "$round" "$@"
    }
    echo "etcd in clear text:"
    write_rows
    final=$(katena_load katena-final 1 3)
    row "irreversible, 1 client, p50 ms" "$(awk '{printf "%.0f", $2 / 1000}' <<<"$final")" - -
    row "irreversible, 1 client, p99 ms" "$(awk '{printf "%.0f", $3 / 1000}' <<<"$final")" - -
    cluster_failover
    cluster_idle
    cluster_end
    one_node_loads
    echo
    echo "cost of a node by the size of the cluster, in the simulator:"
    "$BUILD/test/clustersim" --cost
}
