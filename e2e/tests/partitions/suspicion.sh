# A pod that still runs when its node is back keeps its containers, whichever side evicted it, and its replacement goes.
#
# Tier: full
# Areas: partitions, controllers
. "$ROOT/e2e/lib/suspicion.sh"
cluster 3
{
    workload Deployment near 1
    workload Deployment far 3
    workload StatefulSet set 3
    workload Pod bare 3
    workload Pod deleted 3
} | nk 1 create -f -
wait_equal 120 5 serving_count 3
check_equal "$(serving 1 | grep -c node3)" 4
before=$(serving 1 'app,app!=deleted')

echo "each side replaces the other's pods"
net_cut "1 2" 3
wait_for 120 replaced 1 far 3
wait_for 120 replaced 1 set 3
wait_for 120 replaced 3 near 1
wait_for 60 evicted 1 bare
wait_for 60 evicted 1 deleted
nk 1 delete pod deleted --wait=false
workload Pod waiting 3 '.tolerations = [{operator: "Exists"}] | .nodeSelector = {"kubernetes.io/hostname": "node3"}' | nk 1 create -f -
wait_contains 60 "node(s) were unreachable" nk 1 get pod waiting -o yaml

net_heal
wait_equal 120 node3 node_of 1 waiting
nk 1 delete pod waiting --wait=false
is_back "$before"
check_output_lacks pod/near nk 1 get events --field-selector reason=TaintManagerEviction
check_no_output nk 1 get conflicts -A -o name
check_no_output nk 1 get controllerrevisions -n kube-system -l katena.io/removed-pod-of -o name
