# Histories of linearizability.sh while servers fail. LINEAR_VICTIMS has their numbers, and LINEAR_OTHERS those of the rest.
# LINEAR_AGENT goes on reaching all of them.
. "$ROOT/e2e/lib/linearizability.sh"

LINEAR_FAULTS=(cut one_way pause crash)

linear_voters() { net_acting "${LINEAR_OTHERS[0]}"; }

# linear_values I: a digest of what the clients have written, as that server shows it. curl is cheaper than kubectl.
linear_values() (
    set -o pipefail
    curl -sf -m 20 --noproxy '*' --cacert ca.pem --cert admin.pem "https://10.99.0.$1:6443/api/v1/namespaces/default/configmaps" |
        grep -o '"value": *"[^"]*"' | cksum
)
linear_has_changed() (check_output_differs "$2" linear_values "$1")

# linear_await_writes_at I: until that server has shown the clients' writes to succeed a few times.
linear_await_writes_at() {
    wait_for 90 linear_values "$1"
    for _ in 1 2 3; do wait_for 90 linear_has_changed "$1" "$(linear_values "$1")"; done
}

linear_await_writes() {
    linear_await_writes_at "${LINEAR_OTHERS[0]}"
}

# linear_outage VOTERS: waits until the others miss the victims, and have served clients without them.
linear_outage() {
    wait_equal 60 $(($1 - ${#LINEAR_VICTIMS[@]})) linear_voters
    linear_await_writes
}

# linear_partition VOTERS: lets the partition last until both sides have served the clients that they should.
linear_partition() {
    linear_outage "$1"
    [ "$LINEAR_MODE" != merge ] || linear_await_writes_at "${LINEAR_VICTIMS[0]}"
    net_heal
}

# Victims lose the witness too: two halves that reach it are outside the guarantee.
linear_fault_cut() {
    local i
    for i in "${LINEAR_VICTIMS[@]}"; do net_lose_gateway "$i"; done
    net_cut "${LINEAR_OTHERS[*]} ${LINEAR_AGENT:-}" "${LINEAR_VICTIMS[*]} ${LINEAR_AGENT:-}"
    linear_partition "$1"
}

linear_fault_one_way() {
    local i k
    for i in "${LINEAR_VICTIMS[@]}"; do
        net_lose_gateway "$i"
        for k in "${LINEAR_OTHERS[@]}"; do net_cut_from "$i" "$k"; done
    done
    linear_partition "$1"
}

linear_fault_pause() {
    local i
    for i in "${LINEAR_VICTIMS[@]}"; do signal_all STOP "$(net_pid "$i")"; done
    linear_outage "$1"
    for i in "${LINEAR_VICTIMS[@]}"; do signal_all CONT "$(net_pid "$i")"; done
}

linear_fault_crash() {
    local i
    for i in "${LINEAR_VICTIMS[@]}"; do net_end "$i" KILL; done
    linear_outage "$1"
    for i in "${LINEAR_VICTIMS[@]}"; do net_node_start "$i"; done
}

# linear_choose_victims I...: among the servers that are running.
linear_choose_victims() {
    local i
    LINEAR_VICTIMS=("$@") LINEAR_OTHERS=()
    for i in $(seq "$NET_COUNT"); do
        if net_alive "$i" && [[ " $* ${LINEAR_AGENT:-} " != *" $i "* ]]; then LINEAR_OTHERS+=("$i"); fi
    done
}

# linear_await_voters COUNT: until all servers see each other again, and have served clients.
linear_await_voters() {
    local i
    for i in "${LINEAR_OTHERS[@]}" "${LINEAR_VICTIMS[@]}"; do wait_equal 90 "$1" net_acting "$i"; done
    linear_await_writes
}

# linear_warnings CLIENT FAULT: prints what the warning of a server without a quorum means for the history.
linear_warnings() {
    case $1:$2 in
    person:cut | person:one_way) echo merge ;;
    program:cut | program:one_way) echo ignore ;;
    *) echo reject ;;
    esac
}

# linear_accepted_under_faults person|program [OPTION...]: one history for each of LINEAR_FAULTS, or of the variable FAULTS,
# which lasts beyond its repair. The timeout is longer than a request may wait for its server to find that it is cut off.
linear_accepted_under_faults() {
    local fault voters checker identity=("${LINEAR_PROGRAM[@]}") LINEAR_MODE
    [ "$1" = program ] || identity=("${LINEAR_ADMIN[@]}")
    voters=$(linear_voters)
    for fault in ${FAULTS:-${LINEAR_FAULTS[*]}}; do
        echo "$(date -u +%T.%3N) $fault, for a $1"
        LINEAR_MODE=$(linear_warnings "$1" "$fault")
        rm -f repaired
        linear_accepted "${identity[@]}" -faults -warnings "$LINEAR_MODE" -timeout 15s -until repaired "${@:2}" &
        checker=$!
        linear_await_writes
        "linear_fault_$fault" "$voters"
        linear_await_voters "$voters"
        touch repaired
        wait $checker
    done
}

# linear_accepted_under_faults_for_all [OPTION...]: for both clients, unless the variable CLIENTS names one.
linear_accepted_under_faults_for_all() {
    local client
    for client in ${CLIENTS:-program person}; do linear_accepted_under_faults "$client" "$@"; done
}
