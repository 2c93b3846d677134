# What fails in a suite of tests is run once more by itself. Sourced, not run.
#
# A suite that ends with TESTS_FAILED has put each test that failed into the file $FAILED_LIST, a line each: whether it
# may be run again ("again", else "final"), the suite, the folder of its build ("-" for end-to-end tests), its name, and
# the seed that it printed ("-" for none), with tabs between them.

TESTS_FAILED=10

# failed_seed DIR TEST: the seed that a test of the last run of ctest printed, in a line that begins with it.
failed_seed() {
    awk -v test="$2" '/^[0-9]+\/[0-9]+ Testing: / { here = $3 == test } here && /^seed [0-9]+/ { print $2 + 0; exit }' \
        "$1/Testing/Temporary/LastTest.log"
}

# run_ctest SUITE DIR AGAIN [OPTION...]: ends with TESTS_FAILED when tests failed. AGAIN is a command that says of a test
# whether it may be run again.
run_ctest() {
    local suite=$1 dir=$2 again=$3 list=$2/Testing/Temporary/LastTestsFailed.log test seed verdict
    shift 3
    rm -f "$list"
    ctest --test-dir "$dir" --output-on-failure --no-tests=error "$@" && return
    [ -s "$list" ] || die "ctest could not run the tests ($suite)"
    while IFS=: read -r _ test; do
        seed=$(failed_seed "$dir" "$test")
        verdict=again
        "$again" "$test" || verdict=final
        printf '%s\t%s\t%s\t%s\t%s\n' "$verdict" "$suite" "$dir" "$test" "${seed:--}" >>"$FAILED_LIST"
    done <"$list"
    return $TESTS_FAILED
}

# run_again SUITE DIR TEST SEED
run_again() {
    if [ "$1" = e2e ]; then
        (
            [ "$4" = - ] || export SEED=$4
            FAILED_LIST=/dev/null "$ROOT/e2e/run" "$3"
        )
    else
        ctest --test-dir "$2" --output-on-failure --no-tests=error -R "^$3\$"
    fi
}

# judge_failed: adds the tests of the list to the array `flaky` when they pass now, else to `broken`. Nothing else may be
# going on: a test that only fails beside others is told as flaky.
judge_failed() {
    local verdict suite dir test seed name
    while IFS=$'\t' read -r verdict suite dir test seed <&4; do
        name="$suite: $test"
        [ "$seed" = - ] || name+=" (seed $seed)"
        if [ "$verdict" = again ] && step "once more by itself: $name" && run_again "$suite" "$dir" "$test" "$seed"; then
            flaky+=("$name")
        else
            broken+=("$name")
        fi
    done 4<"$FAILED_LIST"
}
