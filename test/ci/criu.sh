#!/usr/bin/env bash
# CRIU's source comes from the snapshots when the archive lacks the pinned file, and only with the pinned checksum.
. "$(dirname "$0")/../../hack/lib/common.sh"
. "$ROOT/hack/lib/criu.sh"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
mkdir -p archive/pool/main/c/criu
debian_archive() { echo "copy:$work/archive/"; }
CRIU_SNAPSHOT=copy:$work/snapshot
CRIU_SUM=$(sha256sum <<<pinned | cut -d' ' -f1)

fetches() {
    local dir
    dir=$(mktemp -d -p "$work")
    criu_fetch "$dir" 2>/dev/null && [ "$(<"$dir/$CRIU_TARBALL")" = pinned ]
}

echo other | tee snapshot >"archive/pool/main/c/criu/$CRIU_TARBALL"
! criu_fetch "$work" 2>/dev/null || die "a file with another checksum was accepted"
echo pinned >"archive/pool/main/c/criu/$CRIU_TARBALL"
fetches || die "the archive's file was not taken"
mv "archive/pool/main/c/criu/$CRIU_TARBALL" snapshot
fetches || die "the snapshot was not taken"
