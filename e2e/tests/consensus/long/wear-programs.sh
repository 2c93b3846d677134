# A program's write every two seconds, which is final before it is acknowledged, sends no more to the block device of one
# of three servers than with 0.10.1.
#
# Tier: release
# Areas: consensus
# Tools: katena-0.10.1
. "$ROOT/hack/lib/release.sh"
. "$ROOT/hack/lib/wear.sh"
old=$(release_build "$RELEASE_LOCAL_READS")
wear_katena "$TEST_DIR/new" 13 3 "$KATENA" katena:programs >new.txt &
runs=($!)
wear_katena "$TEST_DIR/old" 23 3 "$old" katena:programs >old.txt &
runs+=($!)
for run in "${runs[@]}"; do wait "$run"; done
grep . new.txt old.txt
# Below level 8 no write would be staged.
check_equal "$(jq .level new/upgrade.json)" 9

is_true() { awk "BEGIN {exit !($1)}" || fail "not true: $1"; }
read -r kib flushes _ <new.txt
read -r old_kib old_flushes _ <old.txt
# Runs differ by about 2 %.
is_true "$kib <= $old_kib * 1.05"
is_true "$flushes <= $old_flushes * 1.05"
