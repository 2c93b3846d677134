#!/usr/bin/env bash
# newer.sh COMMAND...: runs a command with Debian 13's haproxy 3 first on the PATH. That is unpacked below build/tools, with its
# own C library. Exits with 77 if it cannot be had.
set -euo pipefail
# shellcheck source=hack/lib/common.sh
. "$(dirname "$0")/../../hack/lib/common.sh"
. "$ROOT/hack/lib/debian.sh"
SUITE=trixie
home=$TOOLS/haproxy-$SUITE

unpack() {
    local dir=$1 package
    mkdir -p "$dir/root/bin-for-path"
    debian_download $SUITE "$dir" haproxy || return 1
    for package in "$dir"/archives/{haproxy,lib,zlib}*.deb; do dpkg-deb -x "$package" "$dir/root" || return 1; done
    cat >"$dir/root/bin-for-path/haproxy" <<'SCRIPT'
#!/bin/sh
usr=${0%/*}/../usr
for loader in "$usr"/lib/*/ld-linux*; do exec "$loader" --library-path "${loader%/*}" "$usr/sbin/haproxy" "$@"; done
SCRIPT
    chmod +x "$dir/root/bin-for-path/haproxy"
    mv -T "$dir/root" "$home" || [ -d "$home" ]
}

if [ ! -d "$home" ]; then
    mkdir -p "$TOOLS"
    work=$(mktemp -d -p "$TOOLS")
    chmod 755 "$work"
    unpack "$work" || true
    rm -rf "$work"
    [ -d "$home" ] || { echo "haproxy of Debian $SUITE cannot be had"; exit 77; }
fi
PATH=$home/bin-for-path:$PATH
haproxy -v | grep '^HAProxy version 3\.'
exec "$@"
