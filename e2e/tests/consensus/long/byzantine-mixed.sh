# With --byzantine, this release and 0.8.0 accept each other's joins and removals, also when a node catches up on them.
#
# Tier: release
# Areas: consensus, install
# Tools: katena-0.8.0
. "$ROOT/hack/lib/release.sh"
trap members_finish EXIT
old=$(release_build "$RELEASE_EIGHTH")
acting() { mkatena "$1" node list -o json | jq -r '[.items[] | select(.acting) | .name[7:]] | sort | join(" ")'; }
is_final() { mk "$1" get --raw /katena/v1/status | jq -e '.head == .final'; }
KATENA=$old member_start 1 --byzantine
member_join 2 1
KATENA=$old member_join 3 2
member_join 4 3
wait_equal 90 "1 2 3 4" acting 1

member_end 2 KILL
KATENA=$old member_join 5 1
wait_equal 90 "1 2 3 4 5" acting 1
mkatena 1 node remove member-3
wait_equal 90 "1 2 4 5" acting 1
member_start 2
wait_equal 90 "1 2 4 5" acting 2

member_end 4 KILL
mk 2 create configmap last
for i in 1 2 5; do wait_for 90 is_final $i; done
check_output_lacks "invalid change of the validators" cat "$TEST_DIR"/member-?.log
