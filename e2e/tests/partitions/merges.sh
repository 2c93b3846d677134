# After a partition a Helm release is what one side had, and one report tells what the merge did.
#
# Tier: ci
# Areas: partitions
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/releases.sh"
trap net_finish EXIT
net_begin 3
for i in 1 2 3; do net_node_start "$i"; done
wait_equal 60 3 net_acting 1
merges() { "$KATENA" chain merges --kubeconfig "$(net_config "$1")" "${@:2}"; }
release_chart
release_put 1 both 1
release_put 1 lone 1
wait_for 60 net_merged

net_cut "1 2" 3
wait_equal 60 1 net_acting 3
release_put 1 both 2
release_put 3 both 3
release_put 3 both 4
release_put 3 lone 5
nk 3 -n both label configmap app edited=yes
nk 3 create secret generic password --from-literal=word=hunter2
nk 1 create secret generic password --from-literal=word=other
net_heal
wait_contains 90 "node3: replayed" merges 1
wait_for 60 net_merged

echo "the release that both changed is the majority's; the other one comes over"
release_check 3 both 2
release_check 1 lone 5
check_equal "$(nk 1 -n both get configmaps -l hook -o name | xargs)" "configmap/hook-1 configmap/hook-2"
check_equal "$(nk 1 -n both get configmap app -o 'jsonpath={.metadata.labels.edited}')" yes
told=$(release_conflicts 1 both)
check_equal "$(wc -l <<<"$told")" 1
check_contains "$told" "revision 2 (deployed, chart app-0.1.0) by "
check_contains "$told" "revision 3 (deployed, chart app-0.1.0) by "
check_contains "$told" "helm upgrade --install both CHART --version 0.1.0 -n both"
read -ra words <<<"${told##*: helm }"
check_equal "$("$HELM" --kubeconfig "$(net_config 1)" "${words[@]}")" "version: 4"
check_equal "$("$HELM" --kubeconfig "$(net_config 1)" list -n both -q)" both
check_no_output release_conflicts 1 lone
helm_at 3 rollback both 1
release_check 3 both 1
helm_at 3 uninstall both
release_check_gone 3 both

echo "the report"
report=$(merges 3)
echo "$report"
check_equal "$(merges 3 -o json | jq -c '[.items[].sides | map([.nodes, .prevailed])]')" \
    '[[[["node1","node2"],true],[["node3"],false]]]'
check_equal "$("$KATENA" chain merges merge-1 --data-dir "$(net_dir 2)")" "$report"
check_contains "$report" "ConfigMap both/only-4 by "
check_contains "$report" "Secret default/password: "
check_output_lacks "$(printf hunter2 | base64)" merges 1 -o json
check_fails 'no merge report "merge-2"' merges 1 merge-2
nk 1 delete conflicts --all -A
check_contains "$(merges 1)" "Needs a decision: nothing"
wait_equal 60 "" nk 1 -n both get secrets -o name
