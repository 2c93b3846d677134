# Reading the past beside a node of 0.6.0, with a diff that is too large to show whole, and after pruning.
#
# Tier: release
# Areas: history
# Tools: katena-0.6.0
trap members_finish EXIT
. "$ROOT/hack/lib/release.sh"
earlier=$(release_build "$RELEASE_SIXTH")
now() { date -u +%FT%T.%6NZ; }
api() { "$KATENA" "${@:2}" --kubeconfig "$(member_dir "$1")/kubeconfig"; }

echo "a node that has neither the commands nor the service"
KATENA=$earlier member_start 1
mk 1 create configmap calm --from-literal=word=one
mk 1 create secret generic calm --from-literal=word=one
before=$(now)
mk 1 patch configmap calm -p '{"data": {"word": "two"}}'
member_join 2 1
check_contains "$(api 1 chain log --oneline)" default/calm
check_contains "$(KATENA=$earlier api 2 chain log --oneline)" "joined the cluster"
check_fails "0.7.0 or later" api 1 chain log --since 1h
check_fails "0.7.0 or later" api 1 diff --since 1h
check_fails "joined the cluster" api 2 get cm/calm --at "$before"
member_end 1 TERM
member_start 1
wait_contains 30 "word: one" api 2 get cm/calm --at "$before"

echo "a large diff"
head -c 900000 /dev/zero | tr '\0' x >large
start=$(now)
for i in $(seq 12); do mk 1 create configmap "large-$i" --from-file=large; done
api 1 diff --since "$start" >listed 2>notes
check_equal "$(grep -c '^created' listed)" 12
check_contains "$(<notes)" "2 objects have only a summary"

echo "an object whose block is pruned"
member_end 1 TERM
member_start 1 --retention 5s
pruned() {
    mk 1 label --overwrite namespace default "round=$RANDOM"
    grep -q 'pruned segment' "$(member_log 1)"
}
wait_for 120 pruned
member_end 1 TERM
member_start 1
start=$(now)
mk 1 delete secret calm
check_equal "$(api 1 get secret/calm --at "$start" -o json | jq -r '.data.word | @base64d')" one
check_fails "older changes were pruned" api 1 get secret/calm --at "$before"
check_fails "older changes were pruned" api 1 diff --since "$before"
check_equal "$(api 1 chain log -o json | jq '.prunedHeight > 0')" true
check_fails "older changes were pruned" api 1 undo --yes --namespace default --to "$before"
api 1 undo --yes
check_equal "$(mk 1 get secret calm -o 'jsonpath={.data.word}' | base64 -d)" one
