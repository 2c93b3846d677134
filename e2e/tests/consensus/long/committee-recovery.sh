# A cluster that 0.8.0 has created switches to a committee, spreads it over zones, loses its quorum, and takes both ways out.
#
# Tier: release
# Areas: consensus, install
# Tools: katena-0.8.0
. "$ROOT/e2e/lib/committee.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
old=$(release_build "$RELEASE_EIGHTH")
net_begin 6
for i in 1 2 3 4; do KATENA=$old net_node_start $i; done
wait_equal 60 4 net_acting 1
for i in 1 2 3 4; do
    net_end $i TERM
    net_node_start $i
    check_fails "katena upgrade finish" on $i committee enable
done
wait_for 60 on 1 upgrade finish
check_contains "$(on 1 committee status)" "To change that: katena committee enable"

echo "the only servers of their zones get seats"
zone=topology.kubernetes.io/zone
{
    for i in 1 2 3 4; do node_object $i "$zone: a"; done
    node_object 5 "$zone: b"
    node_object 6 "$zone: c"
} | nk 1 create -f -
on 1 committee enable --size 3 --replace-after 2s
for i in 5 6; do net_node_start $i; done
zones() { on 1 committee status -o json | jq -r '[.voters[].zone] | join(" ")'; }
wait_equal 90 "a b c" zones
check_fails "a witness would not count" on 1 partition witness 10.99.0.254

echo "a side without voters accepts writes, also after a restart, and taints do not make it the majority"
nk 1 label node node5 node6 katena.io/metered=true
nk 1 create namespace bank
nk 1 label namespace bank katena.io/partition-policy=Strict
on 1 committee enable --size 4
for i in 1 5 6; do wait_equal 90 "1 2 3 4" voters $i; done
on 1 committee enable --replace-after 1h
net_cut "1 2 3 4" "5 6"
net_end 5 KILL
net_node_start 5
wait_equal 60 2 net_acting 6
nk 5 create configmap no-voter
wait_for 60 nk 6 get configmap no-voter
nk 6 taint node node1 node2 node3 node4 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
check_equal "$(net_side 6)" minority
check_fails "reaches 0 of 4 voters" nk 6 -n bank create configmap refused
nk 1 create configmap all-voters
net_heal
wait_for 90 nk 1 get configmap no-voter
wait_for 90 nk 5 get configmap all-voters
wait_equal 60 majority net_side 5

echo "a standby server rotates its key"
on 6 node rotate-keys --timeout 2m

echo "half of the voters are lost"
for i in 3 4; do net_end $i KILL; done
wait_contains 60 "katena node remove --force" on 5 committee status
on 5 node remove --force node4
on 5 node remove node3
wait_equal 90 "1 2 5 6" voters 1
nk 1 label node node5 node6 katena.io/metered-
nk 1 label node node1 katena.io/metered=true
on 1 committee enable --size 3
wait_equal 90 "2 5 6" voters 1
wait_for 60 is_final 1
on 1 chain verify

echo "all voters are lost"
for i in 2 5 6; do net_end $i KILL; done
wait_contains 60 "katena server --cluster-reset" on 1 committee status
nk 1 create configmap not-final
net_end 1 TERM
on 1 server --cluster-reset
net_node_start 1
nk 1 get configmap no-voter not-final
rm -r "$(net_dir 2)"
net_node_start 2
wait_equal 60 "1 2" voters 1
wait_for 60 is_final 1
check_contains "$(on 2 committee status)" "3 seats"
