# Random damage to the state and the log of one of three running servers gives no wrong answer, and needs no command.
# CORRUPTIONS says how often, and SEED where the draws begin.
#
# Tier: long
# Areas: consensus
. "$ROOT/e2e/lib/faults.sh"
touch crashes-expected # damage can crash LMDB
net_begin 3
for i in 1 2 3; do net_node_start "$i"; done
wait_equal 60 3 net_acting 1
nk 1 create serviceaccount client
nk 1 create clusterrolebinding client --clusterrole cluster-admin --serviceaccount default:client
TOKEN=$(nk 1 create token client --duration 24h)
export TOKEN
client() { python3 -B "$ROOT/e2e/clients/history/corrupt.py" "https://10.99.0.$1:6443" "$(net_dir "$1")" "${@:2}"; }
client 1 fill
net_end 3 TERM # which writes the objects to data.mdb
net_node_start 3

# A crashed node is started again, as by its service manager.
answers() {
    local status=0 tries
    for tries in $(seq 300); do
        net_alive 3 || net_spawn 3
        client 3 read 2>>errors && return || status=$?
        [ "$status" != 3 ] || fail "node 3 has given a wrong answer"
        sleep 0.2
    done
    fail "node 3 has not recovered after $tries reads: $(tail -n 1 errors)"
}

first=${SEED:-$RANDOM}
for seed in $(seq "$first" $((first + ${CORRUPTIONS:-200} - 1))); do
    answers
    disk_damage 3 "$seed"
    answers
    ((seed % 5)) || nk 1 create configmap "written-$seed" --request-timeout 20s >/dev/null
done
[ ! -e "$(net_dir 3)/chain.damaged-4" ] || fail "the stores that were set aside have no bound"
client 1 read
client 2 read
echo "$(grep -c 'The node restarts and repairs it' node3.log) repairs after a read, $(grep -c 'fatal signal' node3.log) crashes"
