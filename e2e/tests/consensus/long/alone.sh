# One of two is left for a year, in which nothing becomes final and nothing is pruned: a change every hour (or
# ALONE_A_DAY a day) leaves it far under 1 GB. The other can be taken out then. When it is back instead,
# it gets all of that, and both forget the year.
#
# Tier: long
# Areas: consensus
. "$ROOT/e2e/clients/history/ages.sh"
trap members_finish EXIT
a_day=${ALONE_A_DAY:-24}
ages_begin
member_start 1
member_join 2 1
wait_equal 30 2 ages_acting 1
mk 1 create configmap busy >/dev/null
wait_for 30 ages_final 2
member_end 2 TERM

ages_write 1 1 365 "$a_day"
has_renewed() { sed -n '/restarting with new certificates/,$p' "$(member_log 1)" | grep "server: ready"; }
wait_for 300 has_renewed # that start reads the year's blocks, and a stop would have to wait for it
used=$(du -sm "$(member_dir 1)" | cut -f1)
echo "$((365 * a_day)) changes in a year: $used MiB, after $SECONDS s"
[ "$used" -lt 950 ] || fail "the remaining node keeps $used MiB"
each=$((($(ages_log_written 1) + $(ages_status 1 'state store') * 1024) / (365 * a_day)))
[ "$each" -lt 3500 ] || fail "a change takes $each bytes"
told=$(mkatena 1 check --control-plane-only || true)
check_contains "$told" "Nothing is pruned while blocks do not become final"
foretold=$(grep -o 'grow by about [0-9]*' <<<"$told" | tr -dc 0-9)
added=$((each * 365 * a_day >> 20))
echo "a change takes $each bytes, the year $added MiB; katena check foretells $foretold MiB"
((foretold > added / 2 && foretold < added * 2)) || fail "that is far off"
year=$(ages_status 1 height)
[ "$(ages_status 1 final)" -lt 1000 ] || fail "one of two has made blocks final"

has_year() { [ "$(ages_status "$1" final)" -ge "$year" ]; }
echo "had the other been dead"
member_end 1 TERM
cp -a "$(member_dir 1)" year
member_start 1
mkatena 1 node remove --force member-2 --timeout 10m
has_year 1 || fail "the year is not final"
member_end 1 TERM
member_wipe 1
mv year "$(member_dir 1)"
member_start 1

member_spawn 2
wait_for 600 has_year 1
wait_for 60 has_year 2
echo "both have it for final after $SECONDS s"
has_forgotten() {
    ages_write 1 368 368 1
    [ "$(ages_status "$1" headers)" -gt $((year / 3)) ]
}
for i in 1 2; do
    wait_for 120 has_forgotten "$i"
    mkatena "$i" chain status | tail -3
done
