# Node reputation in a cluster that 0.7.0 has created, and that still has a node of it.
#
# Tier: release
# Areas: controllers, install
# Tools: katena-0.7.0
. "$ROOT/hack/lib/release.sh"
trap members_finish EXIT
old=$(release_build "$RELEASE_SEVENTH")
KATENA=$old member_start 1
member_join 2 1
counted() { mkatena 2 node list -o json | jq -c "[.items[].reputation | .reachableSeconds > $1]"; }
mk 2 create -f - <<<'---
{apiVersion: katena.io/v1alpha1, kind: Reputation, metadata: {name: default}}'
mk 2 patch reputation default --type merge -p 'spec: {intervalSeconds: 1}'
wait_equal 90 '[true,true]' counted 3
check_output_lacks SCORE mkatena 1 node list
mk 2 create clusterrolebinding reader --clusterrole katena:reputation-reader --user reader
since=$(mk 2 --as reader get reputation default -o 'jsonpath={..since}')
for i in 1 2; do
    member_end $i TERM
    member_start $i
done
wait_equal 90 '[true,true]' counted "$(mk 2 get reputation default -o 'jsonpath={.status.countedSeconds}')"
check_equal "$(mk 1 get reputation default -o 'jsonpath={..since}')" "$since"
check_contains "$(mkatena 1 chain log reputation/default --all --oneline)" reputation-controller
