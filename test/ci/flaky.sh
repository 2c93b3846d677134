#!/usr/bin/env bash
# A test that fails once is told as flaky; one that fails again, or may not be run again, fails.
. "$(dirname "$0")/../../hack/lib/common.sh"
. "$ROOT/hack/lib/flaky.sh"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export FAILED_LIST=$work/failed
cat >"$work/once" <<'SH'
#!/bin/sh
[ ! -e "$1.ran" ] || exit 0
touch "$1.ran"
echo "seed 42, a world"
exit 1
SH
chmod +x "$work/once"
cat >"$work/CTestTestfile.cmake" <<CMAKE
add_test(good true)
add_test(shaky "$work/once" "$work/shaky")
add_test(input "$work/once" "$work/input")
add_test(bad false)
CMAKE

may_run_again() {
    [ "$1" != input ]
}

check() {
    [ "$1" = "$2" ] || die "wanted: $2
got: $1"
}

rc=0
run_ctest unit "$work" may_run_again >/dev/null 2>&1 || rc=$?
check "$rc" "$TESTS_FAILED"
flaky=() broken=()
judge_failed >/dev/null 2>&1
check "$(printf '%s;' "${flaky[@]}")" "unit: shaky (seed 42);"
check "$(printf '%s;' "${broken[@]}")" "unit: input (seed 42);unit: bad;"

mkdir "$work/e2e"
cat >"$work/e2e/run" <<'SH'
#!/bin/sh
echo "$1 ${SEED-none}" >>"$0.ran"
SH
chmod +x "$work/e2e/run"
printf 'again\te2e\t-\t%s\t%s\n' long/walk 7 apply - >"$FAILED_LIST"
(unset SEED && ROOT=$work judge_failed >/dev/null 2>&1)
check "$(paste -sd';' "$work/e2e/run.ran")" "long/walk 7;apply none"

rm "$work/CTestTestfile.cmake" "$FAILED_LIST"
touch "$work/CTestTestfile.cmake"
! (run_ctest unit "$work" true >/dev/null 2>&1) || die "no tests at all passed"
[ ! -e "$FAILED_LIST" ] || die "no tests at all were told as failed tests"
