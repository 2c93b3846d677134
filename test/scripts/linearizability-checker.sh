#!/usr/bin/env bash
# The tests of the program in test/linearizability. It is compiled as for the end-to-end tests, which shares Go's cache.
#
# Tier: full
# Areas: consensus
# Tools: linearizability
. "$(dirname "$0")/../../hack/lib/common.sh"
. "$ROOT/hack/lib/go_programs.sh"

go_find
CGO_ENABLED=0 GOTOOLCHAIN=auto go -C "$ROOT/test/linearizability" test -vet=off -trimpath -buildvcs=false \
    -gcflags='all=-N -l -dwarf=false' .
