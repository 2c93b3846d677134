# One of two dies for good. A command takes it out, or its successor does, and the chain stays the same.
#
# Tier: full
# Areas: consensus
trap members_finish EXIT
status() { mk "$1" get --raw /katena/v1/status | jq -r "$2"; }
phases() { mkatena 1 node list -o json | jq -r '[.items[] | "\(.name) \(.phase)"] | join(", ")'; }
ended() { ! member_running "$1"; }
member_start 1
member_join 2 1
wait_equal 60 "member-1 Acting, member-2 Acting" phases
chain=$(status 1 .chain)
check_fails "is running: stop it first" mkatena 1 node remove --force member-2
check_fails "force must be true or false" mk 1 delete --raw '/katena/v1/nodes/member-2?force=yes'

echo "the command, after a removal that cannot end"
member_end 2 KILL
mk 1 create configmap waits >/dev/null
wait_equal 30 1 status 1 .live
check_contains "$(mkatena 1 node list 2>&1)" "katena node remove --force NAME"
check_fails "add --force" mkatena 1 node remove member-2 --timeout 1ms
check_contains "$(mkatena 1 node remove --force member-2)" "member-2 is removed"
mkatena 1 wait configmap/waits
member_spawn 2
wait_for 30 ended 2
check_contains "$(cat "$(member_log 2)")" "was removed from the cluster"

echo "the successor"
member_join 3 1
wait_equal 60 "member-1 Acting, member-3 Acting" phases
member_end 3 KILL
member_wipe 3
wait_equal 30 1 status 1 .live
member_join 3 1 --replace member-3
wait_equal 60 "member-1 Acting, member-3 Acting" phases

echo "one that was let in meanwhile gets its vote"
member_end 3 KILL
wait_equal 30 1 status 1 .live
member_join 4 1
wait_equal 30 2 status 1 .live
check_equal "$(phases)" "member-1 Acting, member-3 Acting, member-4 Joining"
mkatena 1 node remove --force member-3
wait_equal 60 "member-1 Acting, member-4 Acting" phases
mk 4 create configmap last >/dev/null
mkatena 4 wait configmap/last
mk 4 get configmap waits >/dev/null
check_equal "$(status 4 .chain)" "$chain"

echo "a removal that the command has not waited for is finished by repeating it"
member_join 5 1
wait_equal 60 "member-1 Acting, member-4 Acting, member-5 Acting" phases
mk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "member-5"}}'
member_end 4 KILL
member_end 5 KILL
member_wipe 5
check_fails "run this command again" mkatena 1 node remove member-5 --timeout 1ms
member_start 4
wait_equal 60 "member-1 Acting, member-4 Acting" phases
check_contains "$(mkatena 1 node remove member-5)" "Its Node object is deleted"
check_fails "not found" mk 1 get node member-5
check_fails "the cluster has no node" mkatena 1 node remove member-5

echo "one of three is too few"
member_join 5 1
wait_equal 60 "member-1 Acting, member-4 Acting, member-5 Acting" phases
member_end 4 KILL
member_end 5 KILL
wait_equal 30 1 status 1 .live
check_fails "only 1 of the 2 other voting nodes are reachable" mkatena 1 node remove --force member-5
member_end 1 TERM
mkatena 1 chain verify
