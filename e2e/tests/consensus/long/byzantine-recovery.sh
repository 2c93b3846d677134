# With --byzantine, this release follows a chain that 0.8.0 has reset, and in which it replaces a node key. Then a stolen node
# is removed.
#
# Tier: release
# Areas: consensus, install
# Tools: katena-0.8.0
. "$ROOT/hack/lib/release.sh"
. "$ROOT/e2e/lib/rotation.sh"
trap net_finish EXIT
old=$(release_build "$RELEASE_EIGHTH")
NET_PROGRAMS=([1]=$old [2]=$old [5]=$old)
net_begin 5
net_node_start 1 --byzantine
net_node_start 5
wait_equal 120 2 net_acting 1
nk 1 create secret generic before --from-literal=value=kept
for i in 5 1; do net_end $i TERM; done
KATENA=$old on 1 server --cluster-reset
rotation_cluster 4
KATENA=$old on 2 node rotate-keys --timeout 3m
for i in 3 4; do wait_equal 120 4 net_acting $i; done

NET_PROGRAMS=()
for i in 1 2; do
    net_end $i TERM
    net_node_start $i
done
wait_for 120 on 1 upgrade finish
wait_equal 120 4 net_acting 1
net_end 4 KILL
on 1 node remove node4 --compromised
wait_equal 120 1 generation 3
check_equal "$(members 1) $(secret_value 3 before)" "node1 node2 node3 kept"
check_output_lacks "invalid change of the validators" cat node?.log

net_end 3 KILL
wait_equal 120 2 net_acting 1
check_fails "Byzantine" on 1 node remove node3 --compromised --force
