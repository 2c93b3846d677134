#!/usr/bin/env bash
# The linters, on what has changed since the newest release (docs/internals/testing.md#linters), and the budgets of the
# tiers. CI sets LINT_SINCE to a later commit. With --all, clang-tidy reads all of pkg/ and cmd/.
#
# Tier: ci
# Tools: linters
. "$(dirname "$0")/../../hack/lib/common.sh"
. "$ROOT/hack/lib/release.sh"

status=0
python3 -B "$ROOT/hack/lib/runner" budgets || status=1
nice python3 -B "$ROOT/hack/lib/lint.py" --since "${LINT_SINCE:-}" "$@" "$RELEASE_NEWEST" || status=1
exit $status
