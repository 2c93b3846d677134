# Runs tests, and decides which failures are tried again (docs/internals/testing.md#failures). Sourced, not run.
#
# A suite that ends with TESTS_FAILED has put each test that failed into the file $FAILED_LIST, a line each: whether it
# may be run again ("again", else "final"), the suite, the directory of its build ("-" for end-to-end tests), its name,
# and the seed that it drew ("-" for none), with tabs between them. What did not run is in $SKIPPED_LIST, with the reason.

TESTS_FAILED=10
FAILED_LIST=${FAILED_LIST:-/dev/null}
SKIPPED_LIST=${SKIPPED_LIST:-/dev/null}
# Committed. Each line has the last four fields of a failure.
FAILED_SEEDS=${FAILED_SEEDS:-$ROOT/test/failed-seeds.tsv}
VERDICTS=$(dirname "${BASH_SOURCE[0]}")/ctest_verdicts.py

# note_failed again|final SUITE DIR TEST SEED
note_failed() {
    printf '%s\t%s\t%s\t%s\t%s\n' "$@" >>"$FAILED_LIST"
}

# note_skipped WHAT REASON
note_skipped() {
    step "SKIPPED: $1: $2"
    echo "$1: $2" >>"$SKIPPED_LIST"
}

# with_sanitizer_reports SUITE COMMAND...: the sanitizers write their reports to files, so that none is lost with the
# output or the exit status of a child process. Any report is a final failure.
with_sanitizer_reports() {
    local suite=$1 reports report rc=0
    shift
    reports=$(mktemp -d -t katena-reports.XXXXXX)
    chmod 1777 "$reports" # for tests that change their user
    local log=log_path=$reports/report:log_exe_name=1
    ASAN_OPTIONS=detect_leaks=1:$log UBSAN_OPTIONS=print_stacktrace=1:$log TSAN_OPTIONS=${TSAN_OPTIONS:-}:$log "$@" || rc=$?
    while read -r report; do
        cat "$report" >&2
        note_failed final "$suite" - "a sanitizer's report on ${report##*/report.}" -
        [ $rc != 0 ] || rc=$TESTS_FAILED
    done < <(grep -rlE '^SUMMARY: |: runtime error: ' "$reports")
    rm -rf "$reports"
    return $rc
}

# run_ctest SUITE DIR AGAIN [OPTION...]: ends with TESTS_FAILED when tests failed. AGAIN is a command that may forbid the
# retry of a test.
run_ctest() {
    local suite=$1 dir=$2 again=$3 results verdicts verdict test detail rc=0
    shift 3
    results=$(mktemp -d)
    with_sanitizer_reports "$suite" ctest --test-dir "$dir" --output-on-failure --no-tests=error \
        --output-junit "$results/junit.xml" --output-log "$results/log" \
        --test-output-size-passed 10000000 --test-output-size-failed 10000000 "$@" || rc=$?
    verdicts=$(python3 -B "$VERDICTS" "$results"/{junit.xml,log}) || die "ctest could not run the tests ($suite)"
    rm -rf "$results"
    while IFS=$'\t' read -r verdict test detail; do
        case $verdict in
        skipped) note_skipped "$suite: $test" "$detail" ;;
        again | final)
            "$again" "$test" || verdict=final
            note_failed "$verdict" "$suite" "${dir#"$ROOT"/}" "$test" "$detail"
            rc=$TESTS_FAILED
            ;;
        esac
    done <<<"$verdicts"
    [ $rc = 0 ] || [ $rc = $TESTS_FAILED ] || die "ctest could not run the tests ($suite)"
    return $rc
}

# run_e2e SUITE [TEST...]: likewise. The nodes of the suite races run under ThreadSanitizer, and go on after a report.
run_e2e() (
    export E2E_SUITE=$1 FAILED_LIST SKIPPED_LIST
    if [ "$1" = races ]; then
        export KATENA=$BUILD/tsan/katena TSAN_OPTIONS=exitcode=0:suppressions=$ROOT/test/tsan-jansson.supp
    fi
    with_sanitizer_reports "$1" "$ROOT/e2e/run" "${@:2}"
)

# run_again SUITE DIR TEST SEED: one test with that seed. A failure is not noted.
run_again() (
    [ "$4" = - ] || export SEED=$4
    cd "$ROOT" || exit
    if [ "$2" = - ]; then
        FAILED_LIST=/dev/null run_e2e "$1" "$3"
    else
        FAILED_LIST=/dev/null run_ctest "$1" "$2" true -R "^$3\$"
    fi
)

# keep_seed SUITE DIR TEST SEED: later runs of the suite repeat it.
keep_seed() {
    local line
    line=$(printf '%s\t%s\t%s\t%s' "$@")
    [ "$4" = - ] || grep -qsFx "$line" "$FAILED_SEEDS" || echo "$line" >>"$FAILED_SEEDS"
}

# repeat_failed_seeds SUITE [TEST]: ends with TESTS_FAILED when a seed that once failed does so again.
repeat_failed_seeds() {
    local suite dir test seed rc=0
    while IFS=$'\t' read -r suite dir test seed <&4; do
        if [ "$suite" != "$1" ] || [ "$test" != "${2:-$test}" ]; then continue; fi
        step "a seed that has failed before: $suite: $test (seed $seed)"
        run_again "$suite" "$dir" "$test" "$seed" && continue
        note_failed again "$suite" "$dir" "$test" "$seed"
        rc=$TESTS_FAILED
    done 4<"$FAILED_SEEDS"
    return $rc
}

# judge_failed: adds the tests of the list to the array `flaky` when they may be run again and pass now, else to `broken`.
# Nothing else may be running.
judge_failed() {
    local verdict suite dir test seed name
    while IFS=$'\t' read -r verdict suite dir test seed <&4; do
        name="$suite: $test"
        [ "$seed" = - ] || name+=" (seed $seed)"
        if [ "$verdict" = again ] && step "once more by itself: $name" && run_again "$suite" "$dir" "$test" "$seed"; then
            flaky+=("$name")
        else
            broken+=("$name")
            keep_seed "$suite" "$dir" "$test" "$seed"
        fi
    done 4<"$FAILED_LIST"
}
