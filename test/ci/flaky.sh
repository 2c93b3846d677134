#!/usr/bin/env bash
# Which failures ./hack/test tries again, with which seed, and what it reports as skipped.
. "$(dirname "$0")/../../hack/lib/common.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export FAILED_LIST=$work/failed SKIPPED_LIST=$work/skipped FAILED_SEEDS=$work/seeds
unset SEED
. "$ROOT/hack/lib/flaky.sh"

# once NAME COMMAND: fails in that way at its first run, and passes afterwards.
cat >"$work/once" <<'SH'
#!/bin/sh
echo "seed ${SEED:-42}"
[ ! -e "$1.ran" ] || exit 0
touch "$1.ran"
eval "$2"
SH
# It draws a new seed each time, and fails with the first.
cat >"$work/seeded" <<'SH'
#!/bin/sh
echo >>seeded.runs
seed=${SEED:-$(wc -l <seeded.runs)}
echo "seed $seed"
[ "$seed" != 1 ] || [ -e fixed ]
SH
chmod +x "$work"/{once,seeded}
cc -fsanitize=address -o "$work/leak" -x c - <<<'void *malloc(unsigned long); int main(void) { return !malloc(9); }'
cat >"$work/CTestTestfile.cmake" <<'CMAKE'
add_test(good true)
add_test(shaky ./once shaky "exit 1")
add_test(slow ./once slow "exec sleep 60")
set_tests_properties(slow PROPERTIES TIMEOUT 5)
add_test(input ./once input "exit 1")
add_test(bad false)
add_test(seeded ./seeded)
add_test(violation ./once violation "echo 'seed 7, 3 nodes: violated: two blocks are final' && exit 1")
add_test(crash ./once crash "kill -SEGV $$")
add_test(abort ./once abort "kill -ABRT $$")
add_test(caught ./once caught "echo '[  ERROR   ] --- Test failed with exception: Segmentation fault(11)' && exit 1")
add_test(undefined ./once undefined "echo 'a.c:1:2: runtime error: signed integer overflow'")
add_test(child ./once child "./leak 2>/dev/null || true")
add_test(missing ./missing)
add_test(left_out sh -c "echo 'needs root' && exit 77")
set_tests_properties(left_out PROPERTIES SKIP_RETURN_CODE 77)
add_test(in_part sh -c "echo '[  SKIPPED ] test_mounts'")
CMAKE

may_run_again() {
    [ "$1" != input ]
}

check() {
    [ "$1" = "$2" ] || die "wanted: $2
got: $1"
}

# check_status WANTED COMMAND...
check_status() {
    local rc=0
    ("${@:2}") >"$work/output" 2>&1 || rc=$?
    [ $rc = "$1" ] || die "status $rc, not $1, of ${*:2}: $(<"$work/output")"
}

check_status $TESTS_FAILED run_ctest unit "$work" may_run_again
check "$(<"$SKIPPED_LIST")" "unit: left_out: needs root
unit: in_part: test_mounts"
flaky=() broken=()
judge_failed >/dev/null 2>&1
check "$(printf '%s\n' "${flaky[@]}" | sed 's/ (seed 42)//')" "unit: shaky
unit: slow"
check "$(printf '%s\n' "${broken[@]#unit: }" | sed 's/leak\.[0-9]*/leak/')" "a sanitizer's report on leak
input (seed 42)
bad
seeded (seed 1)
violation (seed 42)
crash (seed 42)
abort (seed 42)
caught (seed 42)
undefined (seed 42)
missing"

# A seed that has failed is repeated, although the test now passes with new ones.
check_status 0 run_ctest unit "$work" true -R seeded
check_status $TESTS_FAILED repeat_failed_seeds unit
check_status 0 repeat_failed_seeds asan
touch "$work/fixed"
check_status 0 repeat_failed_seeds unit

mkdir "$work/e2e"
cat >"$work/e2e/run" <<'SH'
#!/bin/sh
echo "$1 ${SEED-none} ${KATENA-release}" >>"$0.ran"
SH
chmod +x "$work/e2e/run"
printf '%s\t%s\t-\t%s\t%s\n' again matrix long/walk 7 final e2e heal - again races apply - >"$FAILED_LIST"
(unset KATENA && ROOT=$work BUILD=build judge_failed >/dev/null 2>&1)
check "$(<"$work/e2e/run.ran")" "long/walk 7 release
apply none build/tsan/katena"

: >"$work/CTestTestfile.cmake"
check_status 1 run_ctest unit "$work" true
