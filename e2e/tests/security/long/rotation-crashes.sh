# In a cluster that 0.8.0 has made, a rotation resumes after all nodes were killed at each step. A member misses all of them.
#
# Tier: release
# Areas: security
# Tools: katena-0.8.0
. "$ROOT/hack/lib/release.sh"
. "$ROOT/e2e/lib/rotation.sh"
trap net_finish EXIT
old=$(release_build "$RELEASE_EIGHTH")
NET_PROGRAMS=([1]=$old [2]=$old [3]=$old [4]=$old)
net_begin 5
rotation_cluster 4
nk 1 create secret generic before --from-literal=value=kept
check_fails "0.9.0" on 1 certificate rotate-ca
NET_PROGRAMS=()
for i in 1 2 3 4; do
    net_end $i TERM
    net_node_start $i
    check_fails "katena upgrade finish" on 1 certificate rotate-ca
done
wait_for 120 on 1 upgrade finish
wait_equal 120 4 net_acting 1
net_end 3 TERM

# crash_at TEXT COMMAND...: kills nodes 1 and 2 when node 1 logs the text, and starts them again. Nobody repeats the command.
count=0
crash_at() {
    local pids=("$(net_pid 1)" "$(net_pid 2)")
    count=$((count + 1))
    cp "$(net_config 1)" old.yaml
    on 1 "${@:2}" --timeout 0s &
    timeout 120 grep -q "generation $count: $1" < <(tail -n +1 -f --pid "${pids[0]}" node1.log)
    kill -KILL "${pids[@]}"
    for i in 1 2; do
        wait_for 60 ended $i
        net_spawn $i
    done
    for i in 1 2; do
        wait_equal 180 $count generation $i
        check_equal "$(certificate_status old.yaml "https://10.99.0.$i:6443/api")" 401
        check_equal "$(secret_value $i before)" kept
    done
    wait_equal 120 2 net_acting 1
}
crash_at "removing nodes" node remove node4 --compromised
for step in "creating the new keys" "restarting with" "refusing the old keys" "encrypting Secrets"; do
    crash_at "$step" certificate rotate-ca --compromised
done
nk 1 create secret generic later --from-literal=value=new
net_spawn 3
wait_equal 180 5 generation 3
check_equal "$(secret_value 3 later)" new

echo "old certificates and join tokens work during an overlap"
cp "$(net_config 1)" old.yaml
join_token=$(on 1 token create | tail -1)
token=$(nk 1 create token default)
"$KATENA" certificate rotate-ca --kubeconfig old.yaml
net_node_start 5 --join https://10.99.0.1:6443 --token "$join_token"
wait_equal 120 4 net_acting 1
with old.yaml 5 get secret later
check_equal "$(token_status 5 "$token")" 200

echo "an overlap ends"
on 1 certificate rotate-ca --overlap 30s
for i in 1 2 3 5; do
    wait_equal 180 401 certificate_status old.yaml "https://10.99.0.$i:6443/api"
    check_equal "$(token_status $i "$token")" 401
done

echo "half of the nodes need --force, and fewer are refused"
for i in 2 3 5; do net_end $i KILL; done
wait_equal 120 1 net_acting 1
check_fails "too few" on 1 node remove node3,node5 --compromised --force
net_node_start 2
wait_equal 120 2 net_acting 1
check_fails "needs a quorum" on 1 certificate rotate-ca
check_fails "add --force" on 1 node remove node3,node5 --compromised
on 1 node remove node3,node5 --compromised --force
check_equal "$(members 1)" "node1 node2"

echo "one of two nodes"
wait_equal 120 8 generation 2
net_cut
for i in 1 2; do wait_equal 120 1 net_acting $i; done
on 1 node remove node2 --compromised --force
check_equal "$(members 1) $(secret_value 1 before)" "node1 kept"
