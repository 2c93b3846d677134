# A node and its clone run on two sides of a partition, each with peers. When it heals, the one on the larger side stays,
# and is not expelled for the other's votes. Then an image that was taken under writes replaces the node's disk.
#
# Tier: long
# Areas: consensus, partitions
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 6
for i in 1 2 3 4 5; do net_node_start "$i"; done
wait_equal 120 5 net_acting 1
ended() { ! net_alive "$1"; }
final() { nk "$1" get --raw /katena/v1/status | jq -e '.final == .head and .orphans == 0'; }

net_end 3 TERM
cp -a "$(net_dir 3)" "$(net_dir 6)"
net_cut "1 2 5 6" "3 4"
net_node_start 3
net_spawn 6 --node-name node3
wait_equal 120 4 net_acting 1
wait_equal 120 2 net_acting 4
net_wait_ready 6
for i in 3 4 6; do nk "$i" create configmap "by-$i"; done
wait_for 120 final 1
net_heal
wait_for 120 ended 3
check_contains "$(cat node3.log)" "another machine, at 10.99.0.6:"
for i in 1 4 6; do
    wait_for 120 nk "$i" get configmap by-3 by-4 by-6
    wait_equal 120 5 net_acting "$i"
done

echo "an image under writes"
for round in 1 2 3; do
    (for n in $(seq 15); do nk 1 create configmap "load-$round-$n"; done >/dev/null) &
    writer=$!
    wait_for 60 nk 6 get configmap "load-$round-3"
    signal_all STOP "$(net_pid 6)"
    cp -a "$(net_dir 6)" image
    signal_all CONT "$(net_pid 6)"
    wait "$writer"
    net_end 6 KILL
    rm -r "$(net_dir 6)"
    mv image "$(net_dir 6)"
    net_spawn 6 --node-name node3
    net_wait_ready 6
    nk 6 create configmap "after-$round"
    wait_for 120 final 6
    wait_equal 120 5 net_acting 1
done
check_output_lacks "signed contradicting messages" cat node*.log
