# What the scripts of hack/ share. Sourced, not run.
set -euo pipefail

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
BUILD=$ROOT/build
TOOLS=$BUILD/tools
CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/katena # what the clones of a machine share

# The nodes that these scripts start are guests on a developer's machine, which is not to reboot at an oops for them.
export KATENA_PROTECT_KERNEL_DEFAULTS=${KATENA_PROTECT_KERNEL_DEFAULTS:-true}

# What is built is for ARCH. That is another than the host's in a root of hack/lib/debian.sh, where CROSS is what the
# names of its compilers begin with.
ARCH=${DEB_HOST_ARCH:-$(dpkg --print-architecture)}
CROSS=${CROSS_COMPILE:-}
APT_FOR_ARCH=()
[ -z "$CROSS" ] || APT_FOR_ARCH=(-o "APT::Architecture=$ARCH" -o "APT::Architectures=$ARCH" -o Dir::State::status=/dev/null
    -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache=)

BUILD_PACKAGES=(
    gcc g++ libc6-dev cmake ninja-build pkg-config python3 esbuild node-preact node-xterm libre2-dev libzstd-dev
    libmicrohttpd-dev libgnutls28-dev nettle-dev libjansson-dev libyaml-dev libsodium-dev liblmdb-dev libnghttp2-dev
    libcurl4-gnutls-dev libprotobuf-c-dev protobuf-c-compiler libnftables-dev zlib1g-dev libgmp-dev libwebsockets-dev libssl-dev libldns-dev libcmocka-dev
    libpcre2-dev libpsl-dev libseccomp-dev libxxhash-dev libjs-codemirror node-yaml node-diff node-chart.js
)
RUN_PACKAGES=(containerd runc containernetworking-plugins iproute2 nftables curl haproxy)

step() {
    printf '\033[1m==> %s\033[0m\n' "$*" >&2
}

die() {
    printf 'error: %s\n' "$*" >&2
    exit 1
}

# run_built PROGRAM [ARGUMENT...]: one that is for ARCH.
run_built() {
    ${CROSS:+"qemu-${CROSS%%-*}"} "$@"
}

# Suites side by side need packages at the same time, and apt reads no lists while another apt writes them.
packages_lock() {
    exec {PACKAGES_LOCK}</var/lib/dpkg
    flock "$PACKAGES_LOCK"
}

packages_unlock() {
    exec {PACKAGES_LOCK}<&-
}

# install_packages NAME...: those that are missing, from Debian's archive.
install_packages() {
    local missing=() package
    for package in "$@"; do
        case $package in libjs-*) ;; lib* | *-dev) [ "$package" = dpkg-dev ] || package+=${CROSS:+:$ARCH} ;; esac
        dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q '^install ok installed' || missing+=("$package")
    done
    [ ${#missing[@]} -gt 0 ] || return 0
    [ "$(id -u)" = 0 ] || die "these Debian packages are missing: ${missing[*]}
Install them as root (apt-get install ${missing[*]}) and run this again."
    local log=$BUILD/apt.log
    mkdir -p "$BUILD"
    packages_lock
    step "installing ${missing[*]}"
    # A policy of "never start" keeps services such as containerd's own unit from starting behind our back.
    local policy=/usr/sbin/policy-rc.d made=
    if [ ! -e $policy ]; then
        printf '#!/bin/sh\nexit 101\n' >$policy && chmod 755 $policy && made=1
    fi
    local ok=1
    { apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"; } \
        >"$log" 2>&1 || ok=0
    [ -z "$made" ] || rm -f $policy
    packages_unlock
    [ $ok = 1 ] || { tail -20 "$log" >&2; die "apt-get could not install ${missing[*]} (whole log: $log)"; }
}

# debian_archive: prints the address from which this machine takes Debian's packages.
debian_archive() {
    # shellcheck disable=SC2016 # a field of apt's
    apt-get indextargets --no-release-info --format '$(REPO_URI)' | grep '/debian/$' | sed -n 1p
}

# unpack_package DIR NAME...: unpacks Debian packages below DIR without installing them.
unpack_package() {
    local dir=$1 name tmp
    shift
    mkdir -p "$dir"
    tmp=$(mktemp -d)
    packages_lock
    for name in "$@"; do
        (cd "$tmp" && apt-get "${APT_FOR_ARCH[@]}" download -qq "$name" >/dev/null 2>&1) || {
            apt-get update -qq >/dev/null 2>&1
            (cd "$tmp" && apt-get "${APT_FOR_ARCH[@]}" download -qq "$name" >/dev/null) ||
                die "cannot download the Debian package $name"
        }
        dpkg-deb -x "$tmp/$name"_*.deb "$dir"
    done
    packages_unlock
    rm -rf "$tmp"
}

# find_kubectl: sets KUBECTL to the one on the PATH, else to Debian's, unpacked below build/tools.
find_kubectl() {
    KUBECTL=$(command -v kubectl || true)
    [ -z "$KUBECTL" ] || return 0
    KUBECTL=$TOOLS/debian/usr/bin/kubectl
    [ -x "$KUBECTL" ] || { step "unpacking Debian's kubectl"; unpack_package "$TOOLS/debian" kubernetes-client; }
}
