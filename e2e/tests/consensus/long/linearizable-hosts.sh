# Clients see one copy of the data while the disk of one of three servers stalls or is damaged, or its clock jumps.
#
# Tier: long
# Areas: consensus, api
# Tools: linearizability
. "$ROOT/e2e/lib/linearizability_faults.sh"
. "$ROOT/e2e/lib/faults.sh"
touch crashes-expected # damage can crash LMDB
net_begin 3
disk_attach 3
clock_attach 3
linear_servers 3
LINEAR_OTHERS=(1 2) LINEAR_VICTIMS=(3) LINEAR_FAULTS=(stall clock damage)

linear_fault_stall() {
    disk_stall 3
    linear_outage "$1"
    disk_resume 3
}

linear_fault_clock() {
    local offset
    for offset in $((10 * 366 * 86400)) $((60 - EPOCHSECONDS)) 30 0; do
        clock_set 3 "$offset"
        linear_await_writes
    done
}

# A crashed node is started again, as by its service manager.
is_up() {
    net_alive 3 || net_spawn 3
    net_ready 3
}

# A start verifies the state, so damage that no read has met is found then.
linear_fault_damage() {
    for _ in 1 2 3; do
        for _ in $(seq 10); do disk_damage 3 $RANDOM; done
        linear_await_writes
        if net_alive 3; then net_end 3 KILL; fi
        net_spawn 3
        wait_for 120 is_up
    done
}

linear_accepted_under_faults_for_all
