# A committee of three among five servers: the draw, a replacement, and the majority (docs/operations/committee.md).
#
# Tier: full
# Areas: consensus
# Variants: tsan
. "$ROOT/e2e/lib/committee.sh"
trap net_finish EXIT
net_begin 5
for i in 1 2 3 4 5; do net_node_start $i; done
wait_equal 60 "1 2 3 4 5" voters 1
{
    for i in 4 5; do node_object $i 'katena.io/metered: "true"'; done
    printf -- '---\n{apiVersion: v1, kind: Namespace, metadata: {name: bank, labels: {katena.io/partition-policy: Strict}}}\n'
} | nk 1 create -f -

check_fails "--size takes a number from 3" on 1 committee enable --size 2
check_fails "size: must be a whole number" nk 1 create --raw /katena/v1/committee -f - <<<'{"size": "3"}'
check_fails Forbidden nk 1 --as tenant create --raw /katena/v1/committee -f - <<<'{}'
on 1 committee enable --size 3 --replace-after 1h
for i in 1 2 3 4 5; do wait_equal 60 "1 2 3" voters $i; done
check_equal "$(on 4 node list | grep -c Standby)" 2
check_contains "$("$KATENA" chain status --kubeconfig "$(net_dir 4)/kubeconfig")" "3 voters"
wait_for 60 nk 4 -n bank create configmap through-standby

echo "two voters are the majority, and three other servers are not"
net_cut "1 2" "3 4 5"
wait_equal 60 3 net_acting 4
wait_equal 60 minority net_side 4
wait_equal 60 majority net_side 1
check_contains "$(nk 4 create configmap on-minority 2>&1)" "node4 reaches 1 of 3 voters of the committee and has no quorum"
check_contains "$(nk 4 get --raw '/katena/v1/ui/partition?namespace=bank')" "writes are refused here"
check_fails "only a quorum can change" on 4 committee enable --size 5
wait_contains 60 "katena server --cluster-reset" nk 4 get --raw /katena/v1/ui/troubles
wait_for 60 nk 1 -n bank create configmap on-majority

echo "an absent voter is replaced"
net_end 3 KILL
net_end 5 KILL
net_heal
on 1 committee enable --replace-after 1s
wait_equal 60 "1 2 4" voters 4
wait_for 60 nk 1 get configmap on-minority
net_end 1 KILL
nk 4 create configmap last
wait_for 60 is_final 4
check_output_lacks CommitteeNoQuorum nk 4 get --raw /katena/v1/ui/troubles
