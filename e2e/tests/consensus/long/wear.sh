# A write every two seconds sends at most half as many bytes to the block device as with 0.2.0, on a single node and on
# one of three. Blocks and votes are still synced, and the estimate of katena check is near the device's count.
#
# Tier: release
# Areas: consensus
# Tools: katena-0.2.0
. "$ROOT/hack/lib/release.sh"
. "$ROOT/hack/lib/wear.sh"
old=$(release_build "$RELEASE_SECOND")
runs=()
for members in 1 3; do
    wear_katena "$TEST_DIR/new$members" "1$members" "$members" "$KATENA" >"new$members.txt" &
    runs+=($!)
    wear_katena "$TEST_DIR/old$members" "2$members" "$members" "$old" >"old$members.txt" &
    runs+=($!)
done
for run in "${runs[@]}"; do wait "$run"; done
grep . new?.txt old?.txt

is_true() { awk "BEGIN {exit !($1)}" || fail "not true: $1"; }
for members in 1 3; do
    read -r kib flushes _ <"new$members.txt"
    read -r old_kib _ <"old$members.txt"
    is_true "$kib <= $old_kib / 2"
    # The file system's journal accounts for 0.9, the block for 1, and votes for 3 or more.
    is_true "$flushes >= ($members == 1 ? 1.5 : 4.5)"
    estimate=$(jq ".disk.writes.datastoreBytesLastDay / 1024 / $WEAR_WRITES" "new$members/check.json")
    echo "katena check estimates $estimate KiB per write, including up to 3 MiB in all for creating the cluster"
    is_true "$estimate > $kib * 0.7 && $estimate < $kib * 1.5 + 3072 / $WEAR_WRITES"
    is_true "$(jq '.disk.writes | .deviceBytesPerDay * .uptimeSeconds / 86400' "new$members/check.json") >= $kib * 1024 * $WEAR_WRITES"
done
