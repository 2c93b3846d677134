# The store of a running server is damaged. It serves nothing wrong, and repairs itself from its log or its peers. With
# neither, it names what is lost. long/corruptions.sh has random damage.
#
# Tier: ci
# Areas: consensus
. "$ROOT/e2e/lib/faults.sh"
net_begin 2
net_node_start 1
price() { nk "$1" get configmap prices -o 'jsonpath={.data.price}' --request-timeout 10s; }
# damage I OLD NEW: a restart writes the objects to data.mdb, and the first read has them verified.
damage() {
    net_end "$1" TERM
    net_node_start "$1"
    check_equal "$(price "$1")" 1000-cents
    wait_for 30 eval "! pgrep -f 'chain verify .*--data-dir $(net_dir "$1")'"
    disk_replace_text "$1" data.mdb "$2" "$3"
}
# repaired I: no answer is wrong, and in the end one is right.
repaired() {
    local answer
    answer=$(price "$1" 2>&1) || true
    [[ $answer != *9000* && $answer != *NotFound* ]] || fail "node $1 has answered: $answer"
    wait_equal 60 1000-cents price "$1"
}
nk 1 create configmap prices --from-literal=price=1000-cents

echo "a value changes, and the log has the whole chain"
damage 1 1000-cents 9000-cents
repaired 1
grep 'configmaps default/prices does not match the chain' node1.log
grep 'rebuilding the state from the block log' node1.log
has_problem 1 DiskForgets node1

echo "an entry that the start needs is missing"
net_end 1 TERM
rm "$(net_dir 1)/chain.damaged.txt"
disk_replace_text 1 data.mdb state0 state9
net_node_start 1
check_equal "$(price 1)" 1000-cents
has_problem 1 DiskForgets node1

echo "after a crash, damage is also found in a table that no start reads"
net_end 1 TERM
store=$(net_dir 1)/chain/data.mdb
# LMDB has the number of a table's entries 32 bytes behind its name.
mapfile -t places < <(LC_ALL=C grep -aboP 'rollback(?=\x00{6})' "$store")
for place in "${places[@]}"; do printf x | dd of="$store" bs=1 seek=$((${place%:*} + 8 + 32)) conv=notrunc status=none; done
"$KATENA" chain verify --state --data-dir "$(net_dir 1)"
rebuilds=$(grep -c 'rebuilding the state' node1.log)
touch "$(net_dir 1)/chain.suspect"
net_node_start 1
check_equal "$(grep -c 'rebuilding the state' node1.log)" $((rebuilds + 1))
"$KATENA" scrub "$(net_dir 1)"

echo "a key changes on a server that began with a snapshot"
net_node_start 2
wait_equal 60 2 net_acting 1
damage 2 prices prizes
repaired 2
nk 2 label configmap prices checked=yes
check_equal "$(price 1)" 1000-cents

echo "and that server's start misses an entry"
net_end 2 TERM
disk_replace_text 2 data.mdb state0 state9
net_node_start 2
repaired 2
nk 2 label configmap prices started=yes

echo "the scrub finds damage in the log"
nk 1 create configmap history --from-literal=text=as-it-was-written
wait_for 30 net_agree
net_end 1 TERM
net_node_start 1
"$KATENA" scrub "$(net_dir 1)"
disk_replace_text 1 log-00000001.seg as-it-was-written as-it-was-writteN
check_fails "the block log has lost block" "$KATENA" scrub "$(net_dir 1)"

echo "there is no intact copy"
net_end 2 KILL
disk_replace_text 1 data.mdb 1000-cents 9000-cents
is_lost() { [[ $(price 1 2>&1) == *"configmaps default/prices does not match the chain"* ]]; }
wait_for 90 is_lost
check_fails "configmaps default/prices does not match" nk 1 get configmaps
nk 1 get configmap history
nk 1 get configmaps -n kube-system
has_problem 1 DiskForgets "katena restore"
