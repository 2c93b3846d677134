# What a write of 1 KiB every two seconds sends to the block device, for ./hack/bench and e2e/tests/consensus/long/wear.sh.
# Sourced, not run; needs root.
#
# A measurement has its own loop device with ext4 for the first member, and the addresses 127.0.NET.*, so several can
# run at once. Each has to be started as a background job.
# It prints three figures per write: KiB, cache flushes of the device, and the member's CPU time in ms.

WEAR_WRITES=${WEAR_WRITES:-60}
WEAR_REST_S=70 # by then katena has written its batch and a checkpoint
wear_value=$(head -c 900 /dev/zero | tr '\0' x)

# wear_begin DIR: at the end of the job, the members stop and the device goes.
wear_begin() {
    wear_dir=$1
    wear_pids=()
    mkdir -p "$wear_dir/1"
    truncate -s 1G "$wear_dir/image"
    mkfs.ext4 -q -E lazy_itable_init=0,lazy_journal_init=0 "$wear_dir/image"
    mount -o loop "$wear_dir/image" "$wear_dir/1"
    trap 'kill -KILL "${wear_pids[@]}" || true; wait 2>/dev/null; umount -l "$wear_dir/1"; rm "$wear_dir/image"' EXIT
    trap 'exit 130' INT TERM
}

wear_await() {
    curl -ksf -o /dev/null --retry 120 --retry-delay 1 --retry-all-errors "$1" || { tail "$wear_dir/log" >&2; exit 1; }
}

# Sectors, flushes and clock ticks so far, once all that is due has been written.
wear_counters() {
    sleep $WEAR_REST_S
    sync -f "$wear_dir/1"
    awk '{printf "%s %s ", $7, $16}' "/sys/dev/block/$(mountpoint -d "$wear_dir/1")/stat"
    awk '{print $14 + $15}' "/proc/${wear_pids[0]}/stat"
}

# wear_measure COMMAND...: it gets a new name of eight characters for each write.
wear_measure() {
    local before i
    before=$(wear_counters)
    for i in $(seq "$WEAR_WRITES"); do
        sleep 2 &
        "$@" "$(printf %04x%04x $RANDOM "$i")" >/dev/null
        wait $!
    done
    echo "$before $(wear_counters)" | awk -v n="$WEAR_WRITES" -v hz="$(getconf CLK_TCK)" \
        '{printf "%.1f %.1f %.1f\n", ($4 - $1) / 2 / n, ($5 - $2) / n, ($6 - $3) * 1000 / hz / n}'
}

wear_create() {
    curl -ksSf --cert "$wear_dir/client.pem" "$1/api/v1/namespaces/default/configmaps" \
        --json "{\"metadata\": {\"name\": \"$2\"}, \"data\": {\"v\": \"$wear_value\"}}"
}

# wear_katena DIR NET MEMBERS BINARY [GROUP]: the client is the administrator, or a user in that group. Leaves the report of
# katena check in DIR/check.json, and the feature level in DIR/upgrade.json.
wear_katena() {
    local i join=() url=https://127.0.$2.1:17543 admin=$1/1/data/kubeconfig client
    wear_begin "$1"
    for i in $(seq "$3"); do
        [ "$i" = 1 ] || join=(--join "$url" --token "$("$4" token create --data-dir "$1/1/data" 2>>"$1/log" | tail -1)")
        "$4" server --control-plane-only --data-dir "$1/$i/data" --node-name "wear$i" --bind-address "127.0.$2.$i" \
            --https-listen-port 17543 --peer-port 17544 "${join[@]}" >>"$1/log" 2>&1 &
        wear_pids+=($!)
        wear_await "https://127.0.$2.$i:17543/readyz"
    done
    client=$admin
    if [ -n "${5:-}" ]; then
        client=$1/kubeconfig
        "$4" kubeconfig --user writer --group "$5" --data-dir "$1/1/data" >"$client" 2>>"$1/log"
        "$KUBECTL" --kubeconfig "$admin" create rolebinding writer --clusterrole edit --user writer >/dev/null
    fi
    "$KUBECTL" --kubeconfig "$client" config view --raw -o json |
        jq -r '.users[0].user[] | @base64d' >"$1/client.pem"
    # A release that has not yet preallocated its second log segment does so now, and not among a few writes.
    wear_value=$(printf %0100000d 0) wear_create "$url" first >/dev/null
    wear_measure wear_create "$url"
    "$4" check --control-plane-only --data-dir "$1/1/data" -o json >"$1/check.json" 2>>"$1/log" || true
    "$KUBECTL" --kubeconfig "$admin" get --raw /katena/v1/upgrade >"$1/upgrade.json" 2>>"$1/log" || true
}

wear_put() {
    curl -sSf "$1/v3/kv/put" --json "{\"key\": \"$2\", \"value\": \"$(base64 -w0 <<<"$wear_value")\"}"
}

# wear_etcd DIR NET MEMBERS
wear_etcd() {
    local i host=http://127.0.$2
    wear_begin "$1"
    for i in $(seq "$3"); do
        etcd --name "$i" --data-dir "$1/$i/data" --initial-cluster "$(seq "$3" | sed "s|.*|&=$host.&:17544|" | paste -sd,)" \
            --listen-client-urls "$host.$i:17543" --advertise-client-urls "$host.$i:17543" \
            --listen-peer-urls "$host.$i:17544" --initial-advertise-peer-urls "$host.$i:17544" >>"$1/log" 2>&1 &
        wear_pids+=($!)
    done
    wear_await "$host.1:17543/health"
    wear_measure wear_put "$host.1:17543"
}
