# A cluster that 0.8.0 has created keeps its full mesh until it gets a committee. Everything that uses peers then works
# between servers that have no connection, and the mesh returns when the cluster shrinks.
#
# Tier: release
# Areas: consensus, install
# Tools: katena-0.8.0
. "$ROOT/e2e/lib/gossip.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
on() { in_net "$1" "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }
net_begin 18
old=$(release_build "$RELEASE_EIGHTH")
KATENA=$old net_node_start 1
for i in $(seq 2 14); do net_node_start "$i"; done
# Node 15 runs pods, and so do 16 and 17, each behind a NAT of its own and with the same private address.
for i in 15 16 17; do
    mkdir -p "$(net_dir $i)/images"
    ln -s "$ROOT/build/images/busybox.tar" "$(net_dir $i)/images/"
    [ $i = 15 ] || net_behind_router $i
    (NET_OPTIONS=() && net_spawn_member $i --bind-address 0.0.0.0)
    wait_equal 180 $i net_acting 1
done
net_end 1 TERM
net_node_start 1
wait_for 120 on 1 upgrade finish
wait_equal 60 17 net_acting 2
check_no_output peers 2 .indirect

echo "the switch"
on 1 committee enable --size 7 --replace-after 1h
for i in 1 2 3; do wait_for 180 has_few_connections $i; done
write_final 17 switched

echo "pods and logs, also between two servers behind NAT"
for i in 15 16 17; do net_who_pod "pod$i" $i; done | nk 1 create -f -
nk 1 wait --for=condition=Ready pod --all --timeout=180s
address() { nk 1 get pod "pod$1" -o 'jsonpath={.status.podIP}'; }
fetch() { nk_inside "$2" exec "pod$1" -- timeout 10 wget -qO- "http://$(address "$2")/cgi-bin/who"; }
check_pods() {
    wait_equal 120 "$(address 16)" fetch 16 17
    wait_equal 120 "$(address 15)" fetch 15 16
    wait_equal 120 "$(address 17)" fetch 17 15
}
check_pods
for i in 2 3 4; do wait_equal 60 "pod17 serves" nk $i logs pod17; done
for i in 15 16; do
    net_end $i TERM
    (NET_OPTIONS=() && net_spawn $i --bind-address 0.0.0.0)
done
check_pods
wait_equal 60 "" peers 2 '.tunnel and (.name | test("1[67]") | not)'

echo "renewals of Leases make no blocks"
leases() { KUBECTL=$KUBECTL python3 -B "$ROOT/e2e/clients/leases.py" "$1" "$(net_config 2)"; }
height() { nk 2 get --raw /metrics | awk '$1 == "katena_chain_head_height" {print $2}'; }
blocks() {
    local before
    before=$(height) && leases renewals && echo $(($(height) - before))
}
leases create
wait_equal 180 0 blocks

echo "two servers without a connection find each other in a partition"
read -r far _ <<<"$(peers 2 '.indirect and (.name | test("e1[567]?$") | not)')"
net_cut "2 $far" "$(seq 18 | grep -vxE "2|$far" | xargs)"
wait_equal 60 "$far" peers 2 true
wait_equal 60 15 net_acting 1
nk 2 create configmap small-side
wait_for 60 nk "$far" get configmap small-side
write_final 1 large-side
net_heal
wait_for 120 nk 1 get configmap small-side
wait_for 120 nk 2 get configmap large-side

echo "a clone stops, and the original stays"
net_end 5 TERM
cp -a "$(net_dir 5)" "$(net_dir 18)"
net_node_start 5
wait_equal 60 17 net_acting 1
net_spawn 18 --node-name node5
wait_for 120 grep -q "has the identity of node node5" "$TEST_DIR/node18.log"
write_final 5 original

echo "a Node follows the liveness of its server"
net_end 17 KILL
wait_for 180 nk 1 wait --for=condition=Ready=Unknown node/node17
nk 1 wait --for=condition=Ready node/node15 node/node16

echo "15 servers are a full mesh again"
for i in 17 14; do wait_for 120 on 1 node remove "node$i"; done
for i in 1 2 3; do
    wait_equal 120 "" peers $i .indirect
    wait_equal 120 15 net_acting $i
done
write_final 16 meshed
