# Two nodes back up through a partition and its merge. Either backup gives the merged cluster, and what its own node saw
# during the cut. A disk that takes the first one's place gets everything.
#
# Tier: long
# Areas: backup, partitions
. "$ROOT/e2e/lib/netns.sh"
trap 'members_finish; net_finish' EXIT
mkdir disk
backup=(--backup "$TEST_DIR/disk" --backup-key none)
NET_OPTIONS+=("${backup[@]}")
net_begin 2
net_node_start 1
net_node_start 2
wait_equal 60 2 net_acting 1
secrets=(get secrets -o 'jsonpath={range .items[*]}{.metadata.name}={.data.a} {end}')
# check_restored WANTED NODE OPTION...
check_restored() {
    mkatena 1 restore "${backup[@]}" --node-name "${@:2}"
    member_start 1 --node-name "$2"
    check_equal "$(mk 1 "${secrets[@]}")" "$1"
    mkatena 1 chain verify --state
    member_end 1 TERM
    member_wipe 1
}

nk 1 create secret generic gone --from-literal=a=0
wait_for 60 "$KATENA" upgrade finish --data-dir "$(net_dir 1)"
"$KATENA" node rotate-sealing-key --data-dir "$(net_dir 1)"
wait_for 60 net_agree
net_cut 1 2
nk 1 create secret generic one --from-literal=a=1
nk 2 create secret generic two --from-literal=a=2
nk 2 delete secret gone
moment=$(date -u +%FT%T.%6NZ)
net_heal
merged="one=MQ== two=Mg== "
for i in 1 2; do
    wait_equal 90 "$merged" nk "$i" "${secrets[@]}"
    "$KATENA" backup now --data-dir "$(net_dir "$i")"
    check_restored "$merged" "node$i"
done
check_fails "choose one with --node-name" mkatena 1 restore "${backup[@]}"
check_restored "gone=MA== one=MQ== " node1 --at "$moment"
check_restored "two=Mg== " node2 --at "$moment"

mv disk first-disk
mkdir disk
"$KATENA" backup now --data-dir "$(net_dir 1)"
check_restored "$merged" node1
