#!/bin/bash
# mixed.sh CLUSTERSIM FIRST|THIRD|NEWEST OPTION...: the cluster simulator, with the core of that release beside the present one.
#
# What decides is compiled as it was, against today's public headers, into a library whose calls stay within it. All
# else (encodings, the state, the store) it finds in the simulator.
set -euo pipefail
ROOT=$(cd "$(dirname "$0")/../../.." && pwd)
# shellcheck source=/dev/null
. "$ROOT/hack/lib/release.sh"
simulator=$1 release=RELEASE_$2
shift 2

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
release_fetch "${!release}"
git -C "$ROOT" archive "${!release}" 'pkg/consensus/*.c' pkg/consensus/consensus_internal.h 'pkg/factory/*.c' \
    'pkg/validator/check_*.c' pkg/validator/validator.c pkg/validator/validator_internal.h |
    tar -x -C "$dir" --exclude message.c
cc -std=gnu17 -D_GNU_SOURCE -shared -fPIC -Wl,-Bsymbolic -I "$dir/pkg" -I "$ROOT/pkg" -o "$dir/core.so" "$dir"/pkg/*/*.c
"$simulator" --earlier "$dir/core.so" "$@"
