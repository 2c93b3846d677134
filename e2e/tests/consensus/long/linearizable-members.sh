# Clients see one copy of the data, and no warning, while servers are removed and join: from four voters down to two, and
# back. They use a server from its first moment to its last.
#
# Tier: long
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
trap net_finish EXIT
net_begin 4
linear_servers 4

has_ended() { ! net_alive "$1"; }

linear_fault_membership() {
    local i
    for i in 4 2; do
        echo "$(date -u +%T.%3N) node $i is removed"
        "$KATENA" node remove "node$i" --data-dir "$(net_dir 1)"
        wait_for 90 has_ended "$i"
        rm -rf --one-file-system "$(net_dir "$i")"
        linear_await_writes
    done
    for i in 2 4; do
        echo "$(date -u +%T.%3N) node $i joins"
        net_node_start "$i"
        linear_await_writes_at "$i"
    done
}

linear_choose_victims 2 4
LINEAR_FAULTS=(membership)
linear_accepted_under_faults_for_all -duration 2s -interval 10ms
