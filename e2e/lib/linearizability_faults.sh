# Histories of linearizability.sh while servers fail. LINEAR_VICTIMS has their numbers, and LINEAR_OTHERS those of the rest.
# LINEAR_AGENT goes on reaching all of them.
. "$ROOT/e2e/lib/linearizability.sh"

LINEAR_FAULTS=(cut one_way pause crash)

linear_voters() { net_acting "${LINEAR_OTHERS[0]}"; }
linear_versions() { nk "${LINEAR_OTHERS[0]}" get configmaps -o 'jsonpath={.items[*].metadata.resourceVersion}'; }
linear_has_changed() { [ "$(linear_versions)" != "$1" ]; }

# linear_await_writes: until the clients' writes have been seen to succeed a few times.
linear_await_writes() {
    for _ in 1 2 3; do wait_for 90 linear_has_changed "$(linear_versions)"; done
}

# linear_outage VOTERS: waits until the others miss the victims, and have served clients without them.
linear_outage() {
    wait_equal 60 $(($1 - ${#LINEAR_VICTIMS[@]})) linear_voters
    linear_await_writes
}

# Victims lose the witness too: two halves that reach it are outside the guarantee.
linear_fault_cut() {
    local i
    for i in "${LINEAR_VICTIMS[@]}"; do net_lose_gateway "$i"; done
    net_cut "${LINEAR_OTHERS[*]} ${LINEAR_AGENT:-}" "${LINEAR_VICTIMS[*]} ${LINEAR_AGENT:-}"
    linear_outage "$1"
    net_heal
}

linear_fault_one_way() {
    local i k
    for i in "${LINEAR_VICTIMS[@]}"; do
        net_lose_gateway "$i"
        for k in "${LINEAR_OTHERS[@]}"; do net_cut_from "$i" "$k"; done
    done
    linear_outage "$1"
    net_heal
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

# linear_accepted_under_faults OPTION...: one history for each kind of fault, which lasts beyond its repair.
linear_accepted_under_faults() {
    local fault voters checker i
    voters=$(linear_voters)
    for fault in "${LINEAR_FAULTS[@]}"; do
        echo "$fault"
        rm -f repaired
        linear_accepted "$@" -faults -timeout 4s -until repaired &
        checker=$!
        linear_await_writes
        "linear_fault_$fault" "$voters"
        for i in "${LINEAR_OTHERS[@]}" "${LINEAR_VICTIMS[@]}"; do wait_equal 90 "$voters" net_acting "$i"; done
        touch repaired
        wait $checker
    done
}
