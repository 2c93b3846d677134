# Two servers with the real DRBD have no quorum after a failure. Each row of the manual's table for them, with the
# witness and without one, and PostgreSQL's rows recorded outside. FAULTS chooses some.
#
# Tier: release
# Areas: volumes, partitions
# Tools: vm-storage
. "$ROOT/e2e/lib/drbd.sh"
drbd_begin_servers "$ROOT/build/images/apps/postgres.tar"
database_begin
partition() { "$KATENA" partition "${@:2}" --kubeconfig "$(net_config "$1")"; }
has_no_majority() { partition "$1" status -o json | jq -e '.majority | not'; }
has_quorum() { partition "$1" status -o json | jq -e .quorum; }
# DRBD may be in sync before the servers have merged.
are_together() { has_quorum 1 && has_quorum 2 && ASKED=1 is_in_sync && ASKED=2 is_in_sync; }
IS_SETTLED=are_together
unplug() { net_lose_gateway "$1" && net_cut; }
taint() { nk "$ASKED" taint node "node$1" "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute${2:-}"; }
# stays_secondary NODE SECONDS: for longer than the timers that could promote it.
stays_secondary() {
    wait_for "$PATIENCE" has_no_majority "$1"
    sleep "$2"
    check_output_lacks role:Primary on "$1" vm 'drbdsetup events2 all --now | grep resource'
}
nobody_writes() {
    is_suspended "$active"
    stays_secondary "$passive" 15
    is_suspended "$active"
}

# ---- with the witness ----

secondary_is_unplugged() {
    ASKED=$active
    unplug "$passive"
    continues_alone
    stays_secondary "$passive" 15
    net_heal
}

secondary_dies() {
    ASKED=$active
    secondary_loses_power
}

primary_is_unplugged() {
    ASKED=$passive began=$SECONDS
    unplug "$active"
    fails_over_to "$passive"
    is_suspended "$active"
    net_heal
}

primary_dies() {
    ASKED=$passive
    primary_loses_power
}

switch_fails() {
    net_switch_off
    nobody_writes
    net_heal
    rows_check "$active"
    check_equal "$(primary)" "$active"
}

both_write_after_a_cut() {
    local i winner
    cp acknowledged mirrored-rows
    net_cut
    for i in 1 2; do
        wait_for "$PATIENCE" sql_at $i "create table if not exists side as select 'written-on' || '-node$i'"
        wait_for "$PATIENCE" rows_exceed $i $(($(grep -c "^$i" acknowledged || true) + 3))
    done
    net_heal
    wait_equal "$PATIENCE" ImageRetained mirrored reason
    winner=$(primary)
    rows_forget $((3 - winner)) mirrored-rows
    image_has $((3 - winner)) "written-on-node$((3 - winner))"
}

# Meanwhile the other may have run alone.
one_boots_alone() {
    ASKED=$passive
    power_cut "$passive"
    ASKED=$active continues_alone
    power_cut "$active"
    power_on "$passive"
    stays_secondary "$passive" 70
    power_on "$active"
}

# ---- without one ----

witness_is_removed() { partition "$ASKED" witness none; }

path_is_cut() {
    net_cut
    nobody_writes
    net_heal
}

secondary_dies_and_is_tainted() {
    ASKED=$active
    power_cut "$passive"
    wait_for "$PATIENCE" has_no_majority "$active"
    is_suspended "$active"
    taint "$passive"
    continues_alone
    taint "$passive" -
    power_on "$passive"
}

primary_dies_and_is_tainted() {
    ASKED=$passive
    power_cut "$active"
    stays_secondary "$passive" 25
    began=$SECONDS
    taint "$active"
    fails_over_to "$passive"
    taint "$active" -
    power_on "$active"
}

# The node that has booted is not verified, so the former primary retains its replica.
one_boots_alone_and_the_other_is_tainted() {
    ASKED=$passive
    power_cut "$active"
    power_cut "$passive"
    power_on "$passive"
    stays_secondary "$passive" 70
    began=$SECONDS
    taint "$active"
    fails_over_to "$passive"
    taint "$active" -
    power_on "$active"
    image_has "$active" rows_pkey
}

faults=(secondary_is_unplugged secondary_dies primary_is_unplugged primary_dies switch_fails both_write_after_a_cut one_boots_alone
    witness_is_removed path_is_cut secondary_dies_and_is_tainted primary_dies_and_is_tainted one_boots_alone_and_the_other_is_tainted)
[ -z "${FAULTS:-}" ] || read -ra faults <<<"$FAULTS"
run_faults "${faults[@]}"
