# The tests of `./hack/test long`, their areas, and which have passed (docs/internals/testing.md#the-long-tests).
# Sourced after flaky.sh, not run.

LONG_SUITES=(seeds fuzz races vm matrix soak conformance)
# PRODUCT/SUITE/TEST exists for each test that has passed, and holds the digest of the test.
LONG_PASSED=$CACHE/passed
LONG_PASSED_DAYS=30

# They take minutes under the thread sanitizer: some go through each place of a crash, others run containers or send many packets.
SLOW_THREADS=(unit_{ledger_recovery,blockstore_{rewind,blocklog,power},kubelet_{kubelet,streams},proxy_packets,dns_dns})
RACE_TESTS=(deployment service helm streams volumes heal kept undo trash graphs diagnose
    scale-to-zero locks observations objectives billing billing-usage reputation links extdns agent compromised revoke committee metered
    ingress-filters ingress-acme gateway pod-certificates device-taints storage-migration)

# What "SUITE TEST" has to match. A test may be in several areas; one that is in none is in the area "other".
declare -A LONG_AREAS=(
    [agents]='agent|uplink'
    [api]='fuzz_(admission|cel|codec|http|kind|object|server|stream)_|conformance$|definitions|differential|component-flags|deadhook|fill|lostwatch|envtest|manager|operator|python|k9s|kubernetes-upgrade|storage-migration|linearizable|patroni|cloudnativepg|flux'
    [backup]='backup|/lost$|partial-|recovery|restore'
    [consensus]='clustersim|gossip|ledger|blockstore|fuzz_(chain|consensus|peer|state|validator|renewal)_|byzantine|committee|overlay|metered|walk|/far$|alone|connections|absence|corruptions|forgotten|longago|irreversible|linearizable'
    [dashboard]='page|graphs|diagnose'
    [ingress]='ingress|gateway|/others$'
    [install]='^vm |package|container|tutorial|upgrade|update|downgrade|mixed|import'
    [migration]='/move|plancut|paper_plans'
    [network]='dns|proxy|vip|service|cilium|metallb|ipv6|routed|otherplugin|pod-ranges|named'
    [partitions]='workloadsim|replay|schedule-|partition|merges|heal$|halves|split|suspicions|elections|leaders|patroni|cloudnativepg|flux|isolated|programs|/merge-|cut'
    [pods]='kubelet|fuzz_cri_|pods$|pod-cert|userns|runtime-|/dra$|device|resize|restart-rules|sidecars|fsgroup|driverpod|deployment|streams|apps'
    [security]='lock(s|_)|stolen|rotation|revoke|compromised|exposure|pki|x509|https|owncert'
    [sleep]='zero|sleep'
    [volumes]='workloadsim|volume|kept|mirrored|replicas|trash|snapshot|staledisk|postgres|slow-disk|convert|failover|copy-on-write|claims|planned-stops|soak/stock'
)

# digest PATH...: of these files and directories of the project, as they are now.
digest() (
    cd "$ROOT" || exit
    find "$@" -name __pycache__ -prune -o -type f -print0 | LC_ALL=C sort -z | xargs -0 sha256sum | sha256sum | cut -c1-16
)

product_digest() {
    digest api cmake cmd crd deploy pkg ui CMakeLists.txt
}

# test_digest TEST: an end-to-end test has a file; the others share the directory test.
test_digest() {
    local file=e2e/tests/${1#agent/}.sh
    if [ -e "$ROOT/$file" ]; then digest "$file"; else echo "${TESTS_DIGEST:?}"; fi
}

# Results are recorded for the code as it was at the start of the run.
long_begin() {
    export PRODUCT_DIGEST=${PRODUCT_DIGEST:-$(product_digest)} TESTS_DIGEST=${TESTS_DIGEST:-$(digest test ! -name failed-seeds.tsv)}
}

e2e_folder() {
    find "$ROOT/e2e/tests/$1" -name '*.sh' -printf "$1/%f\n" | sed 's/\.sh$//' | LC_ALL=C sort
}

# The tests of node features, which run once more with agents as their nodes.
e2e_with_agents() {
    find "$ROOT/e2e/tests" -name '*.sh' -exec grep -qx '# Roles: server, agent' {} \; -printf 'agent/%P\n' |
        sed 's/\.sh$//' | LC_ALL=C sort
}

# long_tests SUITE: their names. Those of seeds come from the release build.
long_tests() {
    case $1 in
    seeds) ctest --test-dir "$BUILD" -N -L long | awk '$1 == "Test" && $2 ~ /^#/ { print $3 }' | grep . ;;
    fuzz) basename -s .c "$ROOT"/test/fuzz/fuzz_*.c ;;
    races) printf '%s\n' "${SLOW_THREADS[@]}" "${RACE_TESTS[@]}" ;;
    vm) printf '%s\n' bookworm storage trixie ;;
    matrix) e2e_folder long && e2e_with_agents ;;
    soak) e2e_folder soak ;;
    conformance) printf '%s\n' conformance agent/conformance ;;
    esac
}

long_areas() {
    printf '%s\n' "${!LONG_AREAS[@]}" other | sort | paste -sd' '
}

# in_area AREA SUITE TEST
in_area() {
    local pattern
    [ "$1" = other ] || { [[ "$2 $3" =~ ${LONG_AREAS[$1]} ]]; return; }
    for pattern in "${LONG_AREAS[@]}"; do
        [[ ! "$2 $3" =~ $pattern ]] || return 1
    done
}

# long_pending SUITE [AREA...]: its tests, of these areas, that have not passed on this code.
long_pending() {
    local tests test area selected record
    tests=$(long_tests "$1") || die "cannot list the tests of the suite $1"
    for test in $tests; do
        selected=$(($# == 1))
        for area in "${@:2}"; do
            if in_area "$area" "$1" "$test"; then selected=1; fi
        done
        record=$LONG_PASSED/$PRODUCT_DIGEST/$1/$test
        if [ $selected = 0 ] || { [ -e "$record" ] && [ "$(<"$record")" = "$(test_digest "$test")" ]; }; then continue; fi
        echo "$test"
    done
}

# long_run_one SUITE TEST COMMAND: runs COMMAND TEST and the test's failed seeds, and sets long_status. It has passed if
# nothing failed or was skipped; a pass at the retry does not count.
long_run_one() {
    local suite=$1 test=$2 record=$LONG_PASSED/$PRODUCT_DIGEST/$1/$2 all_skipped=$SKIPPED_LIST version status
    version=$(test_digest "$test")
    rm -f "$record"
    SKIPPED_LIST=$(mktemp)
    # Not as a condition: errexit would be off in it.
    set +e
    (
        set -e
        "$3" "$test"
        status=$?
        [ $status = 0 ] || exit $status
        repeat_failed_seeds "$suite" "$test"
    )
    long_status=$?
    set -e
    if [ $long_status = 0 ] && [ ! -s "$SKIPPED_LIST" ] && [ "$(product_digest)" = "$PRODUCT_DIGEST" ]; then
        mkdir -p "${record%/*}"
        echo "$version" >"$record"
    fi
    cat "$SKIPPED_LIST" >>"$all_skipped"
    rm -f "$SKIPPED_LIST"
    SKIPPED_LIST=$all_skipped
}

# long_lane SUITE COMMAND TAKEN TEST...: runs each test that no other lane has marked in the directory TAKEN.
long_lane() {
    local test
    for test in "${@:4}"; do
        mkdir "$3/${test//\//_}" 2>/dev/null || continue
        long_run_one "$1" "$test" "$2"
        echo "$long_status" >>"$3/statuses"
    done
}

# long_run SUITE LANES COMMAND TEST...: each test is recorded when it ends, so an interrupted run loses only those that
# were running. That tests failed counts less than that one could not be run.
long_run() {
    local taken lanes=() _ statuses
    taken=$(mktemp -d)
    step "tests ($1)"
    for _ in $(seq "$2"); do
        long_lane "$1" "$3" "$taken" "${@:4}" &
        lanes+=($!)
    done
    wait "${lanes[@]}"
    statuses=$(<"$taken/statuses")
    rm -rf "$taken"
    if [ "$(wc -l <<<"$statuses")" != $(($# - 3)) ] || grep -qvxE "0|$TESTS_FAILED" <<<"$statuses"; then return 1; fi
    ! grep -qx "$TESTS_FAILED" <<<"$statuses" || return "$TESTS_FAILED"
}

long_forget_old() {
    [ ! -d "$LONG_PASSED" ] || find "$LONG_PASSED" -mindepth 1 -maxdepth 1 -mtime +$LONG_PASSED_DAYS -exec rm -rf {} +
}
