# A large cluster and a small machine, for ./hack/bench --scale (docs/results/scale.md).

# shellcheck disable=SC2154 # hack/bench has set what is used here

SCALE_PARTS=(pods idle services takeover discovery scheduling history undo)
SCALE_PODS=${SCALE_PODS:-20}
SCALE_ROUNDS=${SCALE_ROUNDS:-3}
scale_programs=$ROOT/test/bench/scale

# ---- a machine that can be switched off ----
#
# It has processes, mounts and a network of its own, which all end with its first process. The data directory stays.

machine_pid= # of that process
machine_job=

machine_on() {
    local first='import signal; signal.signal(signal.SIGCHLD, signal.SIG_IGN); print(flush=True); signal.pause()'
    rm -f "$work/on"
    mkfifo "$work/on"
    unshare --net --pid --fork --kill-child --mount-proc python3 -c "$first" >"$work/on" 2>>"$work/katena.log" &
    machine_job=$!
    read -r _ <"$work/on" || die "cannot make namespaces"
    machine_pid=$(pgrep -P $machine_job)
    # /sys has to show this network's interfaces, and a whole new one would hide the control groups.
    # shellcheck disable=SC2016 # for that shell
    in_machine sh -ec 'mount -t tmpfs none /run; mkdir /run/sys; mount -t sysfs none /run/sys; ip link set lo up
        for part in class/net devices/virtual/net; do mount --bind /run/sys/$part /sys/$part; done'
}

machine_off() {
    [ -n "$machine_pid" ] || return 0
    kill -KILL "$machine_pid"
    wait "$machine_job" 2>/dev/null || true
    machine_pid=
}

in_machine() {
    nsenter --target "$machine_pid" --net --mount --pid "$@"
}

# A client, which is none of its processes.
at_machine() {
    nsenter --target "$machine_pid" --net "$@"
}

# With an address and a way out, which leads nowhere.
machine_plug_in() {
    printf '%s\n' "link add eth0 type veth peer name outside" "addr add 192.0.2.1/24 dev eth0" "link set outside up" \
        "link set eth0 up" "route add default via 192.0.2.254" | at_machine ip -batch -
}

# machine_begin [OPTION...]: a new node that runs pods, on a new machine. Sets node_command.
machine_begin() {
    data=$work/machine
    node_command=("$program" server --data-dir "$data" --https-listen-port "$katena_port" --node-name machine "$@")
    mkdir -p "$data/images"
    cp "$BUILD/images/busybox.tar" "$data/images/"
    machine_on
    machine_plug_in
    in_machine setsid --fork "${node_command[@]}" >>"$work/katena.log" 2>&1
    at_machine curl -ksf -o /dev/null --retry 60 --retry-delay 1 --retry-all-errors "https://127.0.0.1:$katena_port/readyz" ||
        { tail "$work/katena.log" >&2; die "katena does not become ready"; }
    use_kubeconfig "$data/kubeconfig"
    until at_machine "$KUBECTL" get node machine >/dev/null 2>&1; do
        at_machine "$KUBECTL" get --raw /readyz >/dev/null || { tail "$work/katena.log" >&2; die "katena ended"; }
    done
    at_machine "$KUBECTL" wait --for=condition=Ready node/machine --timeout 2m >/dev/null
}

# Control groups are the host's, and have to be taken away.
machine_end() {
    [ -d "$work/machine" ] || return 0
    machine_off
    machine_on
    in_machine "$program" server --cleanup --data-dir "$work/machine" >>"$work/katena.log" 2>&1 || true
    machine_off
    rm -rf --one-file-system "$work/machine"
}

# ---- the parts ----

# medians LABEL OURS THEIRS: two files with a figure for each round.
medians() {
    pair "$1" "$(median <"$work/$2")" "$(median <"$work/$3")"
}

bare_pods() {
    in_machine "$BUILD/test/cri_bench" "$socket" "$work/logs" katena.local/busybox:1 "$@"
}

# reboot_round SIDE COMMAND...: the command prints when the first pod ran, and when all did.
reboot_round() {
    local side=$1 first all
    shift
    sleep 1 # the runtime has written down what it runs
    machine_off
    machine_on
    read -r first all < <(at_rest "$@")
    echo "$first" >>"$work/first.$side"
    echo "$all" >>"$work/all.$side"
}

bare_boot() {
    in_machine mount --bind "$work/bare" "$data"
    in_machine mount -t tmpfs none "$data/containerd/state"
    in_machine setsid --fork containerd --config "$data/containerd/config.toml" >>"$work/containerd.log" 2>&1
    bare_pods "$SCALE_PODS" again
}

# The floor has a copy of the data, so that both can take turns.
scale_reboots() {
    at_machine "$scale_programs/pods.py" keep "$SCALE_PODS"
    at_rest machine_off
    cp -a "$data" "$work/bare"
    for _ in $(seq "$SCALE_ROUNDS"); do
        reboot_round ours in_machine "$scale_programs/pods.py" boot "$SCALE_PODS" "$work/katena.log" "${node_command[@]}"
        reboot_round bare bare_boot
    done
    medians "after a power cut, no network: the first" first.ours first.bare
    medians "  all $SCALE_PODS" all.ours all.bare
}

# The kernel goes on with the networks of pods that have just been removed.
at_rest() {
    sleep 1
    "$@"
}

scale_pods() {
    heading "pods until they run, ms" "bare CRI"
    local socket ours bare
    machine_begin
    socket=$(sed -n 's/^ *address = "\(.*\.sock\)"$/\1/p' "$data/containerd/config.toml" | head -1)
    at_machine "$scale_programs/pods.py" burst 1 >/dev/null # the image is unpacked
    for _ in $(seq "$SCALE_ROUNDS"); do
        at_rest at_machine "$scale_programs/pods.py" burst 1 >>"$work/one.ours"
        at_rest bare_pods 1 >>"$work/one.bare"
        at_rest at_machine "$scale_programs/pods.py" burst "$SCALE_PODS" >>"$work/burst.ours"
        at_rest bare_pods "$SCALE_PODS" together >>"$work/burst.bare"
    done
    ours=$(median <"$work/one.ours")
    bare=$(median <"$work/one.bare")
    pair "one" "$ours" "$bare"
    row "  beyond the bare calls" $((ours - bare)) - -
    medians "$SCALE_PODS at once" burst.ours burst.bare
    scale_reboots
    machine_end
}

# Rows from a program, which prints a label, a figure and perhaps its floor, with tabs between them.
rows() {
    local label ours floor
    while IFS=$'\t' read -r label ours floor; do
        row "$label" "$ours" "${floor:--}" "$(ratio "$ours" "${floor:-0}")"
    done
}

scale_idle() {
    local seconds=${IDLE_SECONDS:-120}
    heading "all in use, ten leaders, idle for $seconds s" "all written"
    machine_begin --vip 192.0.2.100
    at_machine "$scale_programs/idle.py" "$seconds" "$machine_pid" "$data" | rows
    machine_end
}

scale_services() {
    heading "500 Services with 5,000 endpoints, ms" "bare nft"
    machine_begin
    at_machine "$scale_programs/services.py" 500 10 | rows
    machine_end
}

cluster_whole() {
    [ "$("$program" node list --data-dir "$work/cluster1" -o json | jq '[.items[] | select(.phase == "Acting" and .live)] | length')" = 3 ]
}

# takeover_round SIGNAL: for one of the nodes that the client does not speak to; 0 leaves it alone.
takeover_round() {
    local victim=$((round % 2 + 2))
    until cluster_whole; do sleep 0.1; done
    sleep 1 # the keys are divided anew
    BENCH_HOST=$(cluster_host 1) "$scale_programs/takeover.py" "${cluster_katena[victim]}" "$1" >>"$work/takeover.$1"
    [ "$1" != 0 ] || return 0
    kill -KILL "${cluster_katena[victim]}" 2>/dev/null || true
    cluster_start_katena $victim
}

scale_takeover() {
    heading "three nodes: 30 keys are worked on, ms" "no failure"
    local i round signal
    for i in 1 2 3; do cluster_start_katena $i; done
    use_kubeconfig "$work/cluster1/kubeconfig"
    for round in $(seq "$SCALE_ROUNDS"); do
        for signal in 0 KILL STOP; do takeover_round $signal; done
    done
    medians "after a node's process has ended" takeover.KILL takeover.0
    row "  the slowest of $SCALE_ROUNDS" "$(highest <"$work/takeover.KILL")" - -
    medians "after a node has fallen silent" takeover.STOP takeover.0
    row "  the slowest of $SCALE_ROUNDS" "$(highest <"$work/takeover.STOP")" - -
    cluster_stop
}

scale_discovery() {
    heading "three nodes show a new definition, ms" -
    local i hosts=() nodes=()
    for i in 1 2 3; do
        cluster_start_katena $i
        hosts+=("$(cluster_host $i)")
        nodes+=("$(cluster_host $i)=${cluster_katena[i]}")
    done
    use_kubeconfig "$work/cluster1/kubeconfig"
    for _ in $(seq "$SCALE_ROUNDS"); do
        until cluster_whole; do sleep 0.1; done
        "$scale_programs/discovery.py" "${hosts[@]}" >>"$work/discovery.whole"
        "$scale_programs/discovery.py" --apart "${nodes[@]}" >>"$work/discovery.apart"
    done
    row "from its request" "$(median <"$work/discovery.whole")" - -
    row "one of each side, after a cut" "$(median <"$work/discovery.apart")" - -
    row "  the slowest of $SCALE_ROUNDS" "$(highest <"$work/discovery.apart")" - -
    cluster_stop
}

scale_scheduling() {
    local count=${SCALE_NODES:-5000} name pods took
    local -A rates
    heading "$count nodes, $((count * 30)) pods: pods a second" "made only"
    data=$work/large
    start_katena --control-plane-only --node-monitor-grace-period 1h
    "$scale_programs/scheduling.py" "$count" >"$work/waves"
    while read -r name pods took; do rates[$name]=$(ratio "$pods" "$took" | cut -d. -f1); done <"$work/waves"
    pair "made and scheduled: nine tenths" "${rates[first]}" "${rates[floor]}"
    pair "  the last tenth" "${rates[last]}" "${rates[floor]}"
    pair "  then, spread over zones and hosts" "${rates[spread]}" "${rates[floor]}"
    pair "  then, one on a host by anti-affinity" "${rates[apart]}" "${rates[floor]}"
    row "CPU per pod of all these, us" $(($(cpu_us "$katena_pid") / $(awk '{n += $2} END {print n}' "$work/waves"))) - -
    row "anonymous memory, MiB" $(($(anon_kib "$katena_pid") / 1024)) - -
    stop_katena
    rm -rf "$data"
    "$BUILD/test/bench_scheduler" "$work" "$count" >"$work/alone"
    read -r pods took <"$work/alone"
    row "scheduled alone: all are pending at first" "$(ratio "$pods" "$took" | cut -d. -f1)" - -
}

scale_history() {
    local count since started changes=${SCALE_CHANGES:-100000}
    heading "katena diff --since over $changes changes: ms" -
    for count in $((changes / 100)) "$changes"; do
        data=$work/history
        start_katena --control-plane-only
        since=$("$scale_programs/history.py" "$count" "$changes")
        for _ in $(seq "$SCALE_ROUNDS"); do
            started=$(date +%s%3N)
            "$BUILD/katena" diff --since "$since" --data-dir "$data" >"$work/diff" 2>>"$work/katena.log"
            echo $(($(date +%s%3N) - started))
        done >"$work/times"
        [ "$(grep -c '^modified' "$work/diff")" = "$count" ] || die "the diff does not have $count objects"
        row "of $count objects" "$(median <"$work/times")" - -
        stop_katena
        rm -rf "$data"
    done
}

scale_undo() {
    local started
    heading "katena undo of a deleted namespace: ms" -
    data=$work/undo
    start_katena --control-plane-only
    "$scale_programs/undo.py"
    for _ in $(seq "$SCALE_ROUNDS"); do
        "$KUBECTL" delete namespace shop >/dev/null
        started=$(date +%s%3N)
        "$BUILD/katena" undo --yes --data-dir "$data" >"$work/plan"
        echo $(($(date +%s%3N) - started))
    done >"$work/times"
    [ "$(grep -c 'create .* shop/app' "$work/plan")" = 1000 ] || die "the undo does not have 1,000 objects"
    row "with 1,000 objects" "$(median <"$work/times")" - -
    stop_katena
    rm -rf "$data"
}

bench_scale() {
    local part parts=("$@")
    [ $# -gt 0 ] || parts=("${SCALE_PARTS[@]}")
    export BENCH_PORT=$katena_port PYTHONDONTWRITEBYTECODE=1
    printf '%s, %s cores, %s\n' "$(uname -sr)" "$(nproc)" "$(date -u +%F)"
    for part in "${parts[@]}"; do
        [[ " ${SCALE_PARTS[*]} " = *" $part "* ]] || die "no such part: $part"
        if [[ $part =~ pods|idle|services ]]; then
            [ "$(id -u)" = 0 ] || { echo "$part: skipped, needs root"; continue; }
            install_packages "${RUN_PACKAGES[@]}"
            [ -e "$BUILD/images/busybox.tar" ] || image_build "$BUILD/images"
        fi
        "scale_$part"
    done
}
