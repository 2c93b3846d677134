# Two of three servers start from old images while the third is off, and make another history final. When the third returns, each side
# keeps its data and raises an alert, and the two go on serving. The advised replacement heals the cluster.
#
# Tier: full
# Areas: consensus
. "$ROOT/e2e/lib/netns.sh"
trap net_finish EXIT
net_begin 3
katena_at() { in_net "$1" "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }
program() { nk "$1" --as robot --as-group katena:programs --as-group system:masters "${@:2}"; }
diagnosis() { katena_at "$1" diagnose -o json; }
for i in 1 2 3; do net_node_start "$i"; done
for i in 1 2 3; do wait_equal 120 3 net_acting "$i"; done
for i in 1 2; do
    net_end "$i" TERM
    cp -a "$(net_dir "$i")" "image$i"
    net_node_start "$i"
done
for n in {1..20}; do wait_for 60 program 3 create configmap "first$n"; done

for i in 3 2 1; do net_end "$i" TERM; done
for i in 1 2; do
    rm -rf "$(net_dir "$i")"
    mv "image$i" "$(net_dir "$i")"
    net_node_start "$i"
done
wait_for 60 program 1 create configmap second
net_node_start 3
for i in 1 2 3; do wait_contains 60 "has other final blocks than node$i" diagnosis "$i"; done
wait_for 60 program 2 create configmap still
program 1 get configmap second still
nk 3 get configmap first20
check_fails "reaches 1 of 3" program 3 get configmap first20

echo "the replacement"
net_end 3 TERM
mv "$(net_dir 3)" old
net_node_start 3 --join https://10.99.0.1:6443 --token "$(katena_at 1 token create | tail -1)" --replace node3
wait_equal 120 3 net_acting 3
wait_for 60 program 3 get configmap second still
