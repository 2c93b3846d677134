# A planned rotation keeps old credentials valid. The removal of a compromised node refuses them.
#
# Tier: full
# Areas: security
# Variants: tsan
. "$ROOT/e2e/lib/rotation.sh"
trap net_finish EXIT
net_begin 3
rotation_cluster 3
nk 1 create secret generic before --from-literal=value=kept
legacy_token_create
token=$(secret_value 1 legacy token)
cp "$(net_config 1)" first.yaml

check_contains "$(on 1 certificate rotate-ca)" "accepted until"
wait_equal 120 1 generation 2
wait_equal 120 3 net_acting 1
with first.yaml 2 get secret before
check_equal "$(token_status 2 "$token")" 200

cp "$(net_config 2)" second.yaml
check_fails "locks nobody out" on 1 node rotate-keys --compromised
check_fails 'no node "node9"' on 1 node remove node9 --compromised
check_fails "a node that stays" on 1 node remove node1 --compromised
check_fails "a node that stays" "$KATENA" node remove node3 --compromised --kubeconfig second.yaml
check_contains "$(on 1 node remove node3 --compromised --timeout 2m)" "Members that get the new keys: node1, node2"
wait_equal 120 2 generation 2
for i in 1 2; do
    for old in first.yaml second.yaml; do check_equal "$(certificate_status $old "https://10.99.0.$i:6443/api")" 401; done
    check_equal "$(token_status $i "$token")" 401
    check_equal "$(secret_value $i before)" kept
done
wait_equal 60 200 legacy_token_status
