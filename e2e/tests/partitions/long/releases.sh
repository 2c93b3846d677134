# Helm commands on the sides of one partition, in many combinations; then three sides.
#
# Tier: long
# Areas: partitions
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/lib/releases.sh"
trap net_finish EXIT
mkdir bin && ln -s "$HELM" bin/helm
PATH=$TEST_DIR/bin:$PATH
net_begin 3
for i in 1 2 3; do net_node_start "$i"; done
wait_equal 60 3 net_acting 1
release_chart
reports() { "$KATENA" chain merges --data-dir "$(net_dir 1)" -o json | jq -c "$1"; }
one_conflict() { check_equal "$(release_conflicts 1 "$1" | grep -c "^Helm release $1/$1 ") $(release_conflicts 1 "$1" | wc -l)" "1 1"; }
# No pod becomes ready here, so waiting fails.
put_failing() { check_fails "UPGRADE FAILED" release_put "$@" --wait --timeout 1s; }
chart_set() { nk "$1" patch helmchart charted --type merge -p "{\"spec\": {\"set\": {\"version\": $2}}}"; }
installed() { nk "$1" -n "$2" get configmap app -o 'jsonpath={.data.version}'; }
chart_ready() { nk "$1" get helmchart charted -o json | jq -e '.metadata.generation as $g | .status.conditions[0] | .status == "True" and .observedGeneration == $g'; }

for name in upgrade-uninstall uninstall-upgrade uninstall-failed upgrade-rollback upgrade-reinstall history-upgrade \
    lone-reinstall lone-uninstall client-side running hooked; do
    release_put 1 "$name" 1
done
release_put 1 upgrade-rollback 2
HELM_DRIVER=configmap release_put 1 configmaps 1
nk 1 create -f - <<YAML
apiVersion: helm.cattle.io/v1
kind: HelmChart
metadata: {name: charted}
spec: {chartContent: $(tar cz chart | base64 -w0), targetNamespace: charted, createNamespace: true, set: {version: 1}}
YAML
wait_for 120 chart_ready 1
wait_for 60 net_merged

net_cut "1 2" 3
wait_equal 60 1 net_acting 3
release_put 1 install-install 2 && release_put 3 install-install 3
release_put 1 upgrade-uninstall 2 && helm_at 3 uninstall upgrade-uninstall
helm_at 1 uninstall uninstall-upgrade && release_put 3 uninstall-upgrade 3
helm_at 1 uninstall uninstall-failed && put_failing 3 uninstall-failed 3
release_put 1 upgrade-rollback 4 && helm_at 3 rollback upgrade-rollback 1
release_put 1 upgrade-reinstall 2 && helm_at 3 uninstall upgrade-reinstall && release_put 3 upgrade-reinstall 3
helm_at 1 uninstall history-upgrade --keep-history && release_put 3 history-upgrade 3
release_put 1 client-side 2 --server-side=false && release_put 3 client-side 3 --server-side=false
HELM_DRIVER=configmap release_put 1 configmaps 2 && HELM_DRIVER=configmap release_put 3 configmaps 3
helm_at 3 uninstall lone-reinstall && release_put 3 lone-reinstall 3
helm_at 3 uninstall lone-uninstall
release_put 1 running 2
"$HELM" --kubeconfig "$(net_config 3)" -n running upgrade running chart --set version=3 --wait --timeout 20m &
running=$!
wait_for 120 nk 3 -n running get configmap only-3
wait_equal 120 web:3 nk 3 -n running get deployment web -o 'jsonpath={.spec.template.spec.containers[0].image}'
release_put 1 hooked 2 --set migrations=0
release_put 3 hooked 3 --set migrations=1 --timeout 10m 2>hooked.log &
hooked=$!
wait_for 120 nk 3 -n hooked get job migrate
release_put 1 charted 2 && chart_set 3 3
wait_for 120 chart_ready 3
net_heal
wait_equal 120 1 reports '.items | length'
wait_for 60 net_merged

# Interrupted, Helm marks its revision as failed.
kill "$running" 2>/dev/null || true
wait "$running" && fail "the upgrade that lost has succeeded"
# Helm takes the other side's Job for its own, and goes on.
wait "$hooked" && fail "the upgrade that waited for a hook has succeeded"
check_contains "$(cat hooked.log)" "the revision of this Helm command was dropped"
for name in install-install upgrade-uninstall upgrade-reinstall client-side running hooked; do
    release_check 3 "$name" 2
    one_conflict "$name"
done
release_check 3 upgrade-rollback 4
HELM_DRIVER=configmap release_check 3 configmaps 2
for name in uninstall-upgrade uninstall-failed lone-uninstall; do release_check_gone 3 "$name"; done
check_no_output release_objects 3 history-upgrade
check_equal "$(helm_at 3 history history-upgrade -o json | jq -c 'map(.status)')" '["uninstalled"]'
for name in upgrade-rollback configmaps uninstall-upgrade uninstall-failed history-upgrade; do one_conflict "$name"; done
check_contains "$(release_conflicts 1 upgrade-uninstall)" "helm uninstall upgrade-uninstall -n upgrade-uninstall"
release_check 1 lone-reinstall 3
check_no_output release_conflicts 1 lone-reinstall
check_no_output release_conflicts 1 lone-uninstall

echo "the HelmChart's change stays, so its controller runs Helm again"
wait_equal 120 3 installed 1 charted
wait_for 120 chart_ready 1
release_check 1 charted 3

echo "Helm goes on with what stayed"
for name in install-install upgrade-uninstall; do
    release_put 3 "$name" 7
    release_check 3 "$name" 7
    helm_at 3 uninstall "$name"
    release_check_gone 3 "$name"
done

echo "three sides: each release is changed on two of them"
for name in not-1 not-2 not-3; do release_put 1 "$name" 9; done
wait_for 60 net_merged
net_cut 1 2 3
for i in 1 2 3; do wait_equal 60 1 net_acting "$i"; done
for i in 1 2 3; do
    for name in not-1 not-2 not-3; do [ "$name" = "not-$i" ] || release_put "$i" "$name" "$i"; done
done
net_heal
wait_equal 120 '[3,2]' reports '[.items[].sides | length]'
wait_for 60 net_merged
"$KATENA" chain merges merge-2 --data-dir "$(net_dir 1)"
for name in not-1 not-2 not-3; do
    version=$(installed 1 "$name")
    [ "$version" != 9 ] || fail "neither side's $name is installed"
    release_check 2 "$name" "$version"
    one_conflict "$name"
done
