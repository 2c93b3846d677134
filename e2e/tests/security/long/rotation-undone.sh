# A server takes a request for new keys just after it was cut off. The merge drops the request, and the command says so.
#
# Tier: long
# Areas: security, partitions
. "$ROOT/e2e/lib/rotation.sh"
trap net_finish EXIT
net_begin 3
rotation_cluster 3
on 1 upgrade finish
wait_for 120 net_agree

net_cut "1" "2 3"
on 1 certificate rotate-ca --compromised >out 2>&1 &
command=$!
is_taken() { grep "needs a quorum" out || nk 1 get --raw /katena/v1/status | jq -e .keyRotation; }
is_final() { nk 2 get --raw /katena/v1/status | jq -e '.head == .final'; }
wait_for 120 is_taken
wait_equal 120 2 net_acting 2
nk 2 create configmap majority
wait_for 120 is_final
net_heal
if wait $command; then fail "the command has succeeded"; fi
grep -E "has undone the request|needs a quorum" out # the second: on a slow machine, the server has noticed the cut first

wait_equal 120 3 net_acting 1
wait_for 120 net_agree
on 1 certificate rotate-ca --compromised | tee out
check_contains "$(<out)" "generation 1"
with "$(sed -n 's/^New kubeconfig: //p' out)" 1 get configmap majority
