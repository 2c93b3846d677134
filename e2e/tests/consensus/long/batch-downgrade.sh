# In a cluster that 0.8.0 has created, nodes crash while their newest blocks are only in the log. 0.8.0 recovers them.
#
# Tier: release
# Areas: consensus, install
# Tools: katena-0.8.0
. "$ROOT/hack/lib/release.sh"
trap members_finish EXIT
old=$(release_build "$RELEASE_EIGHTH")
KATENA=$old member_start 1
for i in 2 3; do KATENA=$old member_join $i 1; done
for i in 1 2 3; do
    member_end $i TERM
    member_start $i
done
mk 1 create configmap first # the first block after a start triggers pruning, which writes the batch
for i in 2 3; do wait_for 30 mk $i get configmap first; done
for i in 1 2 3 4 5; do mk 1 create configmap "late-$i"; done
for i in 2 3; do wait_for 30 mk $i get configmap late-5; done
for i in 1 2 3; do member_end $i KILL; done
for i in 1 2; do # the commands of 0.8.0 see only LMDB
    check_contains "$(mkatena $i chain log)" late-5
    in_lmdb=$(KATENA=$old mkatena $i chain log)
    [[ $in_lmdb != *late-5* ]] || fail "node $i has written its batch already"
done
# A copy is recovered from its checkpoint, as after a power failure.
mv "$(member_dir 2)" original
cp -a original "$(member_dir 2)"
for i in 1 2; do # each alone, so that no peer helps
    KATENA=$old member_start $i
    wait_for 60 mk $i get configmap late-{1,2,3,4,5}
    member_end $i TERM
    KATENA=$old mkatena $i chain verify
done
for i in 1 2; do KATENA=$old member_start $i; done
member_start 3
mk 3 create configmap after
wait_for 30 mk 1 get configmap after
