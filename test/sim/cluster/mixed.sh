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
layer=pkg/ledger
git -C "$ROOT" cat-file -e "${!release}:$layer/consensus" 2>/dev/null || layer=pkg # before the layers had folders
git -C "$ROOT" archive "${!release}:$layer" 'consensus/*.c' consensus/consensus_internal.h 'factory/*.c' \
    'validator/check_*.c' validator/validator.c validator/validator_internal.h |
    tar -x -C "$dir" --exclude message.c --exclude read_index.c
cc -std=gnu17 -D_GNU_SOURCE -shared -fPIC -Wl,-Bsymbolic -I "$dir" -I "$ROOT/pkg/lib" -I "$ROOT/pkg/ledger" \
    -o "$dir/core.so" "$dir"/*/*.c
"$simulator" --earlier "$dir/core.so" "$@"
