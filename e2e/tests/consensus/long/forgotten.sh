# Nodes forget the headers of old blocks. One that was killed before it knew its last change to be final comes back, and
# does not make that again. The chain verifies, and the first release goes on with such a store.
#
# Tier: long
# Areas: consensus
# Tools: katena-0.1.0
. "$ROOT/e2e/clients/history/ages.sh"
. "$ROOT/hack/lib/release.sh"
trap members_finish EXIT
first_release=$(release_build)
ages_begin
member_start 1
mkatena 1 partition consistency off # or the second node would raise the feature level beyond that of 0.1.0
member_join 2 1
member_join 3 1
wait_equal 30 3 ages_acting 1
mk 1 create configmap busy >/dev/null
old_version=$(mk 1 get configmap busy -o 'jsonpath={.metadata.resourceVersion}')
mk 1 create configmap once >/dev/null && kill -KILL "$(member_pid 1)"
wait_for 30 mk 2 delete configmap once

ages_write 2 1 24 300
day=24
has_forgotten() {
    day=$((day + 1))
    ages_write 2 "$day" "$day" 100
    for i in 2 3; do
        grep -q 'pruned the headers and ids' "$(member_log "$i")" && [ "$(ages_status "$i" headers)" -gt 2500 ] || return 1
    done
}
wait_for 300 has_forgotten
any() { mk "$1" --insecure-skip-tls-verify --request-timeout 20s "${@:2}"; } # kubectl has the real clock
check_contains "$(mkatena 2 chain verify)" "Headers were verified from block $(ages_status 2 headers) on"
check_fails "older changes were pruned" mkatena 2 chain show 50
check_contains "$(any 2 get --raw "/api/v1/namespaces/default/configmaps?resourceVersion=$old_version&watch=1" 2>&1)" \
    "too old resource version"
any 2 get --raw "/api/v1/namespaces/default/configmaps/busy?resourceVersion=$old_version" >/dev/null

echo "who was away comes back"
member_spawn 1
wait_for 120 grep -q 'sync: fetched the snapshot' "$(member_log 1)"
wait_for 120 any 1 create configmap back
no_orphans() { ! mkatena 1 chain status | grep -q '^awaiting replay'; }
wait_for 120 no_orphans
check_no_match 'of an abandoned branch' "$(member_log 1)"
check_fails NotFound any 1 get configmap once

echo "the first release takes the store"
member_end 3 TERM
check_contains "$("$first_release" chain verify --data-dir "$(member_dir 3)")" "transactions hold"
KATENA=$(ages_program "$first_release") member_start 3
wait_for 120 any 3 get configmap back
wait_for 60 any 3 create configmap earlier
wait_for 60 any 2 get configmap earlier
