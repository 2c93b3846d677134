# With stock settings, every second is paid once, although the cluster is off or without a quorum for longer than the retention.
#
# Tier: long
# Areas: billing
. "$ROOT/e2e/lib/billing.sh"
. "$ROOT/e2e/clients/history/ages.sh"
trap members_finish EXIT
ages_begin
member_start 1
farms_begin
mkatena 1 upgrade finish
price_list "" | mk 1 create -f -
account farm-a 1 | mk 1 create -f -
wait_for 60 holds '.status.settledUntil' mk 1 get account farm-a
head -c 700000 /dev/urandom >filler
set_day() { python3 -c "import struct; open('ahead', 'r+b').write(struct.pack('q', $1 * 86400 * 1000000))"; }
any() { mk 1 --insecure-skip-tls-verify "$@"; } # kubectl has the real clock
fill_log() { for _ in $(seq 12); do any create configmap filler --from-file=filler && any delete configmap filler; done >/dev/null; }
paid_until_day() {
    wait_for 300 holds ".items[-1].to | fromdate > now + $1 * 86400 - 7200" any get statements
    holds '.items[1:] | all(.rows[0].charged == ((.to | fromdate) - (.from | fromdate)) * 1000000)' any get statements
    holds '.items | map(.to)[:-1] == map(.from)[1:]' any get statements
    wait_for 60 mkatena 1 usage --verify
}

echo "off for five days"
fill_log
member_end 1 TERM
set_day 5
member_start 1
paid_until_day 5

echo "without a quorum for five more"
member_join 2 1
wait_equal 60 2 ages_acting 1
wait_for 60 ages_final 1
fill_log
member_end 2 TERM
member_end 1 TERM
set_day 10
member_start 1
wait_contains 120 BillingStalled any get --raw /katena/v1/ui/troubles
holds '.to | fromdate < now + 6 * 86400' mkatena 1 usage
member_start 2
paid_until_day 10
any wait --for=condition=Settling pricelist/default --timeout=60s

echo "the Statements outlive the blocks"
wait_for 60 grep -q "pruned segment" "$(member_log 1)"
holds '.linked > 0 and .recomputed > 0' mkatena 1 usage --verify
mkatena 1 usage --from "$(date -u -d tomorrow +%F)T00:00Z" -o json >bill.json
jq -e '.missingSeconds == 0 and .rows[0].cpuHours >= 9 * 24000000' bill.json
wait_for 60 mkatena 2 usage --verify bill.json
mkatena 1 usage --by owner

echo "a deleted Statement is written again"
any delete "$(any get statements -o name | tail -1)"
paid_until_day 10

echo "a reset keeps the totals, and the time without blocks is reported"
member_end 2 TERM
member_end 1 TERM
set_day 12
mkatena 1 server --cluster-reset
set_day 13
member_start 1
wait_for 120 holds '.status | .paid > 9 * 86400000000 and (.settledUntil | fromdate) > now + 13 * 86400 - 7200' any get account farm-a
check_contains "$(mkatena 1 usage)" "of this period is missing"
wait_for 60 mkatena 1 usage --verify

echo "their number is limited"
member_end 1 TERM
set_day 420
member_start 1
wait_contains 120 "more than 31 days" any get pricelist default -o json
any annotate pricelist default "katena.io/confirmed-time=$(date -u -d '420 days' +%FT%TZ)"
paid_until_day 420
wait_for 60 holds '.items | length == 400' any get statements

echo "turning billing off waives a gap, and ends the hold"
member_end 1 TERM
set_day 460
member_start 1
any delete pricelist default
wait_for 60 test ! -e "$(member_dir 1)/chain/hold"
holds '.items[-1] | .closed and (.to | fromdate) < now + 421 * 86400' any get statements
