# What the runs of ./hack/paper with real nodes share (docs/results/papers.md). They leave their results in PAPER_DIR.
. "$ROOT/e2e/lib/moving.sh"
: "${PAPER_DIR:?is set by ./hack/paper}"

report() { tee -a "$PAPER_REPORT"; }
now_ms() { date +%s%3N; }

# As a host has it. CRIU keeps what it has found out about the kernel only there, and else finds it out at each call.
run_in_memory() {
    local dir
    [ -n "${E2E_PRIVATE:-}" ] && [ "$(stat -fc %T /run)" != tmpfs ] || return 0
    mkdir run
    mount -t tmpfs -o mode=755 none run
    for dir in /run/*/; do mkdir ".$dir" && mount --rbind "$dir" ".$dir"; done
    mount --no-mtab --move run /run
}

# Two nodes, whose pods the test can reach.
pair_begin() {
    local i
    run_in_memory
    moving_begin 2
    for i in 1 2; do ip route add "$(nk 1 get node "node$i" -o 'jsonpath={.spec.podCIDR}')" via "10.99.0.$i"; done
}

# to_and_fro POD MODE COUNT: a line for each move goes to POD.jsonl.
to_and_fro() {
    KUBECTL=$KUBECTL python3 -B "$ROOT/e2e/clients/moves.py" "$(net_config 1)" "$@" >"$PAPER_DIR/$1.jsonl"
    wait_equal 60 1 counters
    check_counts "$1"
}
