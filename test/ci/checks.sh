#!/usr/bin/env bash
# The checks of e2e/lib/common.sh fail when their command does.
. "$(dirname "$0")/../../hack/lib/common.sh"
. "$ROOT/e2e/lib/common.sh"
trap 'rm -rf "$E2E_DIR"' EXIT
cd "$E2E_DIR"
echo secret >file

fails() {
    if (eval "$1") >/dev/null 2>&1; then die "this passed: $1"; fi
}

check_output_lacks other cat file
fails 'check_output_lacks secret cat file'
fails 'check_output_lacks other cat file missing'
check_no_output true
fails 'check_no_output cat file'
fails 'check_no_output false'
check_no_match other file
fails 'check_no_match secret file'
fails 'check_no_match other missing'
check_output_differs old cat file
fails 'check_output_differs secret cat file'
fails 'check_output_differs old true'
fails 'check_output_differs old cat file missing'
# shellcheck disable=SC2016 # for eval
for check in 'check_lacks "$(false)" secret' 'check_equal "$(false)" ""' 'check_equal "$(false)" "$(false)"'; do fails "$check"; done
