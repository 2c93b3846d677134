# Consistency for programs beside 0.10.1: off in its clusters until it is turned on, and suspended when it joins.
#
# Tier: release
# Areas: partitions, install
# Tools: katena-0.10.1
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
old=$(release_build "$RELEASE_LOCAL_READS")
trap net_finish EXIT
net_begin 2
katena_at() { in_net "$1" "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }
check() { katena_at 1 check --control-plane-only || true; }
program() { in_net 1 "$KUBECTL" --kubeconfig program.kubeconfig "$@"; }
start() {
    net_node_start 1 --partition-witness none
    net_node_start 2
    wait_equal 60 2 net_acting 1
}
upgrade() {
    net_end "$1" TERM
    NET_PROGRAMS[$1]=$KATENA
    net_node_start "$1"
}
wipe() {
    local i
    for i in 1 2; do
        net_end "$i" KILL
        rm -r "$(net_dir "$i")"
    done
}
# alone COMMAND...: runs it while node 1 is a minority.
alone() {
    net_cut
    wait_equal 60 minority net_side 1
    "$@"
    net_heal
    wait_equal 60 majority net_side 1
}
make_program() {
    nk 1 create rolebinding operator --clusterrole edit --user operator
    katena_at 1 kubeconfig --user operator --group katena:programs >program.kubeconfig
    wait_for 60 program get configmaps
}

echo "an upgraded cluster serves programs on every side, until the setting is turned on"
NET_PROGRAMS=([1]=$old [2]=$old)
start
for i in 1 2; do upgrade "$i"; done
make_program
check_contains "$(check)" "katena partition consistency on"
alone program create configmap before
wait_for 60 net_agree
check_fails "katena upgrade finish" katena_at 1 partition consistency on
wait_for 60 katena_at 1 upgrade finish
katena_at 1 partition consistency on
check_output_lacks "katena partition consistency on" check
alone check_fails "is not in the majority" program create configmap after

echo "the earlier release leaves a chain with staged blocks alone"
wait_for 60 program create configmap staged
net_end 2 TERM
check_fails "cannot open" in_net 2 timeout 60 "$old" server --control-plane-only --data-dir "$(net_dir 2)"
check_output_lacks damaged ls "$(net_dir 2)"
net_node_start 2
nk 2 get configmap staged

echo "an earlier release that joins a new cluster suspends the rule, with an alert"
wipe
NET_PROGRAMS[2]=$old
start
make_program
wait_contains 60 ConsistencySuspended nk 1 get --raw /katena/v1/ui/troubles
check_contains "$(katena_at 1 partition status)" "consistency for programs is not in force"
alone program create configmap suspended
upgrade 2
wait_for 60 katena_at 1 upgrade finish
check_output_lacks ConsistencySuspended nk 1 get --raw /katena/v1/ui/troubles
alone check_fails "is not in the majority" program get configmap suspended

echo "it is off in a cluster that is restored from the earlier release's backup, and one command turns it on"
wipe
mkdir disk
export KATENA_CONFIG=$TEST_DIR/config.yaml
printf 'backup: %s/disk\nbackup-key: "%s"\n' "$TEST_DIR" "$("$old" backup key)" >"$KATENA_CONFIG"
NET_PROGRAMS[1]=$old
net_node_start 1
wait_for 60 in_net 1 "$old" backup now --data-dir "$(net_dir 1)"
net_end 1 TERM
rm -r "$(net_dir 1)"
katena_at 1 restore
upgrade 1
check_contains "$(katena_at 1 partition status)" "consistency off"
check_contains "$(katena_at 1 partition status)" "katena partition consistency on"
check_contains "$(check)" "katena partition consistency on"
check_contains "$(katena_at 1 partition consistency on)" "consistency on"
check_output_lacks "katena partition consistency on" check
