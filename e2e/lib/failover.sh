# What the tests of PostgreSQL's failover share, on three nodes of netns.sh. The test sets ROWS (the command of
# patroni_rows.py), writer (the process that writes the file "record") and primary (the number of its node).
# shellcheck disable=SC2154

isolate() { net_cut "$(seq 3 | grep -vx "$1" | paste -sd' ')"; }

# flowing: the primary's newest timeline has rows of both kinds, enough to span some seconds.
flowing() {
    jq -es --argjson member "$primary" '(map(.timeline) | max) as $newest
        | map(select(.member == $member and .timeline == $newest)) | group_by(.commit)
        | length == 2 and all(length >= 25)' record
}

check_one_primary() {
    local found
    pid_running "$writer" || fail "the writer has ended"
    found=$("${ROWS[@]}" check record 2>&1) || violated "two writable primaries: $found"
}

# The member that has acknowledged the newest synchronous row, unless that is the primary.
successor() { jq -es --argjson old "$primary" 'map(select(.commit == "on")) | last.member | select(. != $old)' record; }
