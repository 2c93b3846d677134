# Three programs in one cluster: the first release (node 2), this one (3), and a later one with a kind of its own (1).
# Whoever a namespace falls to, it goes when nothing is in it; and nodes may go back to the first release.
#
# Tier: full
# Areas: install, api
# Tools: katena-0.1.0, katena-newer
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/release.sh"
trap net_finish EXIT
first_release=$(release_build)
NET_PROGRAMS[1]=$ROOT/build/test/katena_newer
NET_PROGRAMS[2]=$first_release
net_begin 3
for i in 1 2 3; do net_node_start "$i"; done
wait_equal 30 3 net_acting 1

# widget NAMESPACE FINALIZERS
widget() {
    nk 1 create -f - >/dev/null <<<"{\"apiVersion\": \"example.katena.io/v1\", \"kind\": \"Widget\",
        \"metadata\": {\"name\": \"new\", \"namespace\": \"$1\", \"finalizers\": [$2]}, \"data\": {\"a\": \"b\"}}"
}
finalizers() { nk "$1" get namespace "$2" -o json | jq -c .spec.finalizers; }
held='["kubernetes","katena.io/kinds"]'
free='["kubernetes"]'

echo "kinds that the first release does not know are worked on by the others"
nk 3 create namespace later >/dev/null
sets=(a b c d e f g h)
pods='{"metadata": {"labels": {"app": "x"}}, "spec": {"containers": [{"name": "c", "image": "none"}]}}'
for name in "${sets[@]}"; do
    nk 3 create -n later -f - >/dev/null <<YAML
{"apiVersion": "v1", "kind": "ReplicationController", "metadata": {"name": "$name"}, "spec": {"template": $pods}}
---
{"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "$name"},
 "spec": {"selector": {"matchLabels": {"app": "x"}}, "template": $pods}}
YAML
done
for name in "${sets[@]}"; do
    wait_equal 20 1 nk 1 get -n later rc "$name" -o 'jsonpath={.status.replicas}'
    wait_equal 20 1 nk 1 get -n later ds "$name" -o 'jsonpath={.status.observedGeneration}'
done
nk 2 delete namespace later --timeout=40s >/dev/null

echo "the first release takes blocks with quotas, and what it makes itself is counted later"
nk 1 create namespace few >/dev/null
nk 1 create quota some -n few --hard=secrets=5 >/dev/null
used() { nk 1 get quota some -n few -o 'jsonpath={.status.used.secrets}'; }
wait_equal 20 0 used
for i in 1 3 1 3; do nk "$i" create -n few -f - >/dev/null <<<'{"apiVersion": "v1", "kind": "Secret", "metadata": {"generateName": "s"}}'; done
check_equal "$(used)" 4
for i in 1 2; do nk 2 create secret generic "over-$i" -n few >/dev/null; done
wait_equal 20 6 used
check_fails "exceeded quota: some" nk 3 create secret generic more -n few

echo "namespaces with objects that two of three programs do not know"
names=(w-1 w-2 w-3 w-4 w-5 w-6 w-7 w-8)
for name in "${names[@]}" kept; do
    nk 2 create namespace "$name" >/dev/null
    wait_for 10 nk 1 get namespace "$name"
    widget "$name" '"example.com/hold"'
done
for name in "${names[@]}" kept; do wait_equal 20 "$held" finalizers 3 "$name"; done
check_equal "$(finalizers 1 default)" "$free"
nk 2 delete namespace "${names[@]}" --wait=false >/dev/null
for name in "${names[@]}"; do
    wait_equal 40 'Some resources are remaining: widgets.example.katena.io has 1 resource instances' \
        nk 1 get namespace "$name" -o 'jsonpath={.status.conditions[?(@.type=="NamespaceContentRemaining")].message}'
    nk 1 patch widget new -n "$name" --type merge -p '{"metadata": {"finalizers": null}}' >/dev/null
done
for i in 1 2 3; do wait_equal 40 "" nk "$i" get namespace -o name --ignore-not-found "${names[@]}"; done
check_equal "$(nk 1 get widgets -A -o name)" widget.example.katena.io/new

upgrade() { "$KATENA" upgrade "$@" --data-dir "$(net_dir 3)"; }
# The cluster's level, that to come, who is waited for; and of each node its level, and whether it lacks the later kind.
programs() {
    upgrade status -o json |
        jq -c '[.level, .next, .waitsFor, [.nodes[] | [.name, .level, any(.lacks[]; . == "widgets.example.katena.io")]]]'
}

echo "no node of the first release is left, then there is one again"
before='[0,9,["node2"],[["node1",9,false],["node2",0,true],["node3",9,true]]]'
after='[0,9,[],[["node1",9,false],["node2",9,true],["node3",9,true]]]'
wait_equal 30 "$before" programs
check_fails "an earlier release runs on node2 (0.1.0)" upgrade finish
change_program() { # NODE PROGRAM
    net_end "$1" TERM
    NET_PROGRAMS[$1]=$2
    net_node_start "$1"
}
change_program 2 ""
for i in 1 2 3; do wait_equal 30 "$free" finalizers "$i" kept; done
wait_equal 30 "$after" programs
change_program 2 "$first_release"
wait_equal 30 "$held" finalizers 1 kept
wait_equal 30 "$before" programs
nk 2 create configmap back >/dev/null
wait_for 20 net_agree

echo "the upgrade is finished: the program before is refused, and what it wrote meanwhile comes over later"
change_program 2 ""
wait_equal 30 "$after" programs
for command in "token create --agent" "certificate rotate-ca" "committee enable" "link identity"; do
    # shellcheck disable=SC2086 # its words
    check_fails "an earlier release has run in this cluster" "$KATENA" $command --data-dir "$(net_dir 3)"
done
net_end 2 TERM # with a block of the new level in its store, the first release would not start at all
upgrade finish
wait_equal 30 "${after/0/9}" programs
check_contains "$(upgrade status)" "The upgrade is finished."
check_fails "the cluster already has feature level 9" upgrade finish
NET_PROGRAMS[2]=$first_release
net_node_start 2
wait_for 30 grep "the upgrade of the cluster is finished, and it runs 0.1.0" "$TEST_DIR/node2.log"
nk 2 create configmap alone >/dev/null
check_equal "$(net_acting 1)" 2
check_fails "too old for" in_net 2 "$first_release" server --control-plane-only --data-dir "$TEST_DIR/refused" \
    --node-name late --join https://10.99.0.1:6443 --token "$("$KATENA" token create --data-dir "$(net_dir 1)" | tail -1)"
change_program 2 ""
wait_equal 30 3 net_acting 1
wait_for 30 nk 1 get configmap alone
wait_for 20 net_agree

echo "without the first release: who does not know a kind leaves the namespace to those who do"
for name in "${names[@]}"; do
    nk 1 create namespace "$name" >/dev/null
    widget "$name" ""
    check_equal "$(finalizers 1 "$name")" "$free"
done
wait_for 20 net_agree
nk 3 delete namespace "${names[@]}" kept --wait=false >/dev/null
nk 1 patch widget new -n kept --type merge -p '{"metadata": {"finalizers": null}}' >/dev/null
for i in 1 2 3; do wait_equal 40 "" nk "$i" get namespace -o name --ignore-not-found "${names[@]}" kept; done
check_no_output nk 1 get widgets -A -o name
