# Further ways in which a node is suspected and returns (see ../suspicion.sh).
#
# Tier: long
# Areas: partitions, controllers
. "$ROOT/e2e/lib/suspicion.sh"
cluster 3 --partition-policy Available
{
    workload Deployment near 1
    workload Deployment far 3
    workload StatefulSet first 1
    workload StatefulSet third 3
    workload DaemonSet daemon 3 'del(.affinity)'
    workload Pod bare 3
} | nk 1 create -f -
wait_equal 120 8 serving_count 3
before=$(serving 1)

echo "a dead switch: every node replaces the pods of all others"
net_cut 1 2 3
for i in 1 2; do for name in far third; do wait_for 120 replaced $i $name 3; done; done
for i in 2 3; do for name in near first; do wait_for 120 replaced $i $name 1; done; done
net_heal
is_back "$before"

echo "katena is dead while its containers run"
net_end 3 KILL
wait_for 120 replaced 1 far 3
wait_for 120 replaced 1 third 3
wait_for 60 evicted 1 bare
net_node_start 3
is_back "$before"

echo "the node is declared out of service, and returns"
net_cut "1 2" 3
wait_contains 60 NotReady nk 1 get node node3
nk 1 taint node node3 node.kubernetes.io/out-of-service=nodeshutdown:NoExecute
wait_equal 60 "" nk 1 get pods --field-selector spec.nodeName=node3 -o name
wait_for 120 replaced 1 far 3
net_heal
is_back "$before"
wait_equal 60 "" nk 1 get node node3 -o 'jsonpath={.spec.taints}'

echo "an autonomous node keeps its pods"
nk 1 annotate node node3 katena.io/autonomous=true
workload Pod witness 2 | nk 1 create -f -
wait_equal 60 node2 node_of 1 witness
net_end 3 KILL
wait_contains 60 NotReady nk 1 get node node3
net_end 2 KILL
nk 1 taint node node2 example.com/repair:NoExecute # by its eviction, the toleration has long run out for node 3
wait_contains 60 NotReady nk 1 get node node2
wait_for 60 evicted 1 witness
check_no_output nk 1 get pods --field-selector spec.nodeName=node3 -o 'jsonpath={..deletionTimestamp}'
nk 1 taint node node2 example.com/repair-
nk 1 annotate node node3 katena.io/autonomous-
net_node_start 2

echo "after a reboot the evictions complete"
wait_for 120 replaced 1 far 3
wait_for 120 replaced 1 third 3
wait_for 60 evicted 1 bare
replacements=$(serving 1 'app in (far,third)')
in_net 3 "$KATENA" server --cleanup --data-dir "$(net_dir 3)"
net_node_start 3
wait_equal 120 "" nk 1 get pods -l 'app in (bare,witness)' -o name
wait_equal 120 7 pod_count 1
check_equal "$(serving 1 'app in (far,third)')" "$replacements"
