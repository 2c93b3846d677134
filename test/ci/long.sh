#!/usr/bin/env bash
# The long tests resume: only what has passed, on this code and with this text of the test, is left out.
. "$(dirname "$0")/../../hack/lib/common.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export FAILED_LIST=$work/failed SKIPPED_LIST=$work/skipped FAILED_SEEDS=/dev/null
CACHE=$work/cache
. "$ROOT/hack/lib/flaky.sh"
. "$ROOT/hack/lib/long.sh"

ROOT=$work/tree
mkdir -p "$ROOT"/{api,cmake,cmd,crd,deploy,docs,e2e/tests/long,pkg,test,ui}
touch "$ROOT"/{CMakeLists.txt,pkg/node.c,test/test.c} "$ROOT"/e2e/tests/long/{agent-good,backup-bad,backup-good,skips,zero-edits}.sh

begin() {
    unset PRODUCT_DIGEST TESTS_DIGEST
    long_begin
}

stand_in() {
    case $1 in
    *-bad) return "$TESTS_FAILED" ;;
    */skips) note_skipped "$1" "it lacks a tool" ;;
    *-edits) echo >>"$ROOT/pkg/node.c" ;;
    esac
}

# check_pending WANTED [AREA...]
check_pending() {
    local pending
    pending=$(long_pending matrix "${@:2}" | sed 's,long/,,' | paste -sd' ')
    [ "$pending" = "$1" ] || die "wanted: $1
got: $pending"
}

begin
check_pending "agent-good backup-bad backup-good skips zero-edits"
check_pending "agent-good backup-bad backup-good" agents backup
check_pending skips other

rc=0
long_run matrix 2 stand_in long/{agent-good,backup-bad,backup-good,skips} 2>/dev/null || rc=$?
[ $rc = "$TESTS_FAILED" ] || die "a suite with a failed test ends with $rc"
grep -q "it lacks a tool" "$SKIPPED_LIST" || die "the skipped test is not reported"
echo >>"$ROOT/docs/page.md"
begin
check_pending "backup-bad skips zero-edits"

echo >>"$ROOT/e2e/tests/long/agent-good.sh"
check_pending "agent-good backup-bad skips zero-edits"

# What passes while the code changes has passed on neither version.
long_run matrix 1 stand_in long/zero-edits 2>/dev/null
check_pending "agent-good backup-bad skips zero-edits"
begin
check_pending "agent-good backup-bad backup-good skips zero-edits"
