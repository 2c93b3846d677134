# Anchors and proofs through a rewrite by all nodes, a lost quorum, a reset, a restore, and weeks in which all nodes are replaced.
#
# Tier: long
# Areas: links
. "$ROOT/e2e/lib/links.sh"
. "$ROOT/e2e/clients/history/ages.sh"
mk() { "$KUBECTL" --kubeconfig "$(member_dir "$1")/kubeconfig" --insecure-skip-tls-verify "${@:2}"; } # it has the real clock
accept() { mkatena 9 link accept office --identity "$(mkatena "$1" link identity)"; }
ages_begin
cluster_start 1
cluster_start 9
link_up 1 9
put 1 prices 1
put 1 offer 1
mk 1 create configmap busy
export_apps 1
subscribe 9
wait_equal 60 1 value 9 prices
member_join 2 1
member_join 3 1
member_join 8 9
wait_equal 60 "1 2 3" acting 1
wait_for 60 anchored_from 9 office "$(height 1)"
wait_for 60 anchored_from 1 shop "$(height 9)"
check_contains "$(mkatena 3 chain verify --anchors)" 'is as cluster "shop" saw it'

echo "what is not final is not exported"
member_end 2 TERM
member_end 3 TERM
put 1 prices tentative
wait_equal 90 Unavailable reason 9 linksubscription/apps Synced
check_equal "$(value 9 prices)" 1
member_start 2
wait_equal 90 tentative value 9 prices
member_start 3

echo "all nodes go on from old disks, beyond the anchored height"
disks_save 1 2 3
put 1 prices 2
wait_equal 90 2 value 9 prices
wait_for 60 anchored_from 9 office "$(height 1)"
for i in 8 9; do member_end $i TERM; done
disks_roll_back 1 2 3
ages_write 1 0 0 300
put 1 prices forged
for i in 8 9; do member_start $i; done
wait_equal 60 HistoryRewritten reason 9 clusterlink/office Anchored
held=$(anchors 9 office)
jq -e ".[-1].height < $(height 1)" <<<"$held"
wait_equal 60 HistoryRewritten reason 1 clusterlink/shop AnchoredByPeer
wait_equal 60 HistoryRewritten reason 9 linksubscription/apps Synced
check_fails "the history was rewritten after height" mkatena 2 chain verify --anchors
mkatena 9 link anchors office -o json >anchors.json
check_fails "the history was rewritten after height" mkatena 2 chain verify --anchors-file anchors.json
check_equal "$(value 9 prices)" 2
accept 1
wait_equal 60 forged value 9 prices
wait_contains 60 'is as cluster "shop" saw it' mkatena 1 chain verify --anchors
check_contains "$(mkatena 1 chain verify --anchors)" "before it accepted the present history: height"
check_equal "$(mkatena 9 link anchors office -o json | jq -c '.series[1].anchors')" "$held"

echo "a reset"
for i in 1 2 3; do member_end $i TERM; done
"$KATENA" server --cluster-reset --data-dir "$(member_dir 1)"
mkdir backup
backup=(--backup "$TEST_DIR/backup" --backup-key "$("$KATENA" backup key)")
member_start 1 "${backup[@]}"
wait_equal 60 ChainChanged reason 9 clusterlink/office Anchored
check_fails "restored or reset" mkatena 1 chain verify --anchors
accept 1
wait_equal 60 Anchored reason 9 clusterlink/office Anchored

echo "a restore"
wait_for 60 mkatena 1 backup now
wait_for 60 anchored_from 1 shop "$(height 9)"
member_end 1 TERM
member_wipe 1
mkatena 1 restore --node-name member-1 "${backup[@]}"
member_start 1
wait_equal 60 ChainChanged reason 9 clusterlink/office Anchored
accept 1
wait_equal 60 Anchored reason 9 clusterlink/office Anchored
wait_for 60 anchored_from 1 shop "$(height 9)"
mkatena 9 chain verify --anchors

echo "the shop is offline for weeks, in which the office's nodes are replaced and its history is pruned"
mkatena 1 chain verify --anchors
for i in 8 9; do member_end $i TERM; done
old=1
for i in $(seq 10 26) 5; do # more than one page of validator sets
    member_join "$i" "$old"
    wait_equal 60 "$old $i" acting "$i"
    mkatena "$i" node remove "member-$old" >/dev/null
    member_end "$old" TERM || true
    old=$i
done
put 5 prices 3
mk 5 delete configmap offer
day=0 before=$(height 5)
pruned() {
    day=$((day + 3))
    ages_write 5 $((day - 2)) $day 400
    [ $day -ge 21 ] && [ "$(ages_status 5 headers)" -gt "$before" ]
}
wait_for 400 pruned
for i in 8 9; do member_start $i; done
mk 9 patch clusterlink office --type=merge -p "{\"spec\": {\"url\": \"https://127.0.0.5:$MEMBER_PORT\"}}"
wait_equal 90 3 value 9 prices
wait_for 60 gone 9 configmap/offer
wait_for 60 anchored_from 9 office "$(height 5)"
mkatena 5 chain verify --anchors | tee verified
check_contains "$(head -1 verified)" "pruned and compared by receipt; headers rule out a rewrite only since"
