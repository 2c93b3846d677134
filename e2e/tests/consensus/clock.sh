# A first node whose clock was hours ahead when it began, and is right now: clients trust its certificates, and other nodes
# join, vote, and come back. So does a member whose clock was ahead while it was alone, and so do all when all clocks go back.
#
# Tier: full
# Areas: consensus, node
trap members_finish EXIT
gcc -shared -fPIC -O2 -o clock.so "$ROOT/e2e/fakes/clock.c"
head -c 8 /dev/zero >ahead
# clock_ahead HOURS: the clock of whom ./early started, from now on.
clock_ahead() {
    python3 -c 'import struct, sys; open("ahead", "r+b").write(struct.pack("q", int(sys.argv[1]) * 3600 * 1000000))' "$1"
}
clock_ahead 8
printf '#!/bin/sh\nCLOCK_AHEAD=%q LD_PRELOAD=%q exec %q "$@"\n' "$PWD/ahead" "$PWD/clock.so" "$KATENA" >early
chmod +x early
KATENA=$PWD/early member_start 1
member_end 1 TERM
member_start 1
mk 1 create configmap first
# past I: the history at node I goes by the present clock.
past() {
    local before
    mk "$1" label --overwrite configmap first step=one
    before=$(date -u +%FT%T.%6NZ)
    mk "$1" label --overwrite configmap first step=two
    check_contains "$(mkatena "$1" get cm/first --at "$before")" "step: one"
    check_equal "$(mkatena "$1" chain log cm/first --since "$before" --oneline | wc -l)" 1
}
past 1
for i in 2 3; do member_join $i 1; done
acting() { mkatena 1 node list -o json | jq '[.items[] | select(.phase == "Acting" and .live)] | length'; }
wait_equal 30 3 acting
# create I: prints a new object from node I that nothing can undo any more.
create() {
    echo '{"metadata": {"generateName": "by-"}}' |
        mk "$1" create --raw "/api/v1/namespaces/default/configmaps?commit=irreversible" -f -
}
write() { create "$1" >/dev/null; }
for i in 1 2 3; do write $i; done
echo "each starts again"
for i in 1 2 3; do
    member_end $i TERM
    member_start $i
    write $i
done
echo "a member's clock is ahead while it is alone"
member_end 3 TERM
KATENA=$PWD/early member_start 3
mk 3 create configmap early
clock_ahead 0
member_end 2 TERM
wait_for 30 write 3
early() { mkatena 1 chain log configmaps/early --oneline | wc -l; }
wait_equal 30 1 early
for i in 1 3; do write $i; done
check_equal "$(early)" 1 # it came back as it was, and once
echo "all clocks go back behind the last block"
member_end 1 TERM
for i in 1 2; do KATENA=$PWD/early member_start $i; done
clock_ahead 3
# A server keeps its time until the others have reported the same jump, in either direction.
write_ahead() { create "$1" | jq -e '.metadata.creationTimestamp | fromdate > now + 7200' >/dev/null; }
noticed() { write 2 && grep -q "the clock is 1[01]... s behind the chain" "$(member_log 2)"; }
for i in 1 2 3; do wait_for 30 write_ahead $i; done
clock_ahead 0
wait_for 30 noticed
for i in 1 2 3; do wait_for 30 write $i; done
member_end 2 TERM
member_start 2
for i in 2 3; do write $i; done
