# CRIU, the program that saves and resumes running pods (docs/workloads/live-migration.md). Debian 12's own does not work on newer
# kernels, and neither does Debian 13's, so a newer one is built from Debian's source tarball. Sourced, not run.

CRIU_VERSION=4.2.1
CRIU_SUM=29ec0ee09e296479fe7048c80980e8ef1d0684d0b0204c2b101dfea19f6725b9
# The archive drops a version when no suite has it any more. Debian's snapshots keep every file, under its SHA-1.
CRIU_SNAPSHOT=https://snapshot.debian.org/file/943aa42a53e9678fee0c8cb85c544afa2d331229
CRIU_BUILD_PACKAGES=(
    make xz-utils libprotobuf-dev protobuf-compiler libprotobuf-c-dev protobuf-c-compiler libnl-3-dev libnet1-dev
    libcap-dev uuid-dev libnftables-dev
)
CRIU_RUN_PACKAGES=(libprotobuf-c1 libnl-3-200 libnet1 libuuid1 libnftables1)
CRIU_TARBALL=criu_$CRIU_VERSION.orig.tar.xz
CRIU_CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/katena/criu-$CRIU_VERSION-$(uname -m)

# criu_fetch DIR: the tarball, from the archive that this machine takes its packages from, or else from the snapshots.
criu_fetch() {
    local source
    for source in "$(debian_archive)pool/main/c/criu/$CRIU_TARBALL" "$CRIU_SNAPSHOT"; do
        /usr/lib/apt/apt-helper -qq -o APT::Sandbox::User="$(id -un)" download-file "$source" "$1/$CRIU_TARBALL" "SHA256:$CRIU_SUM" &&
            return
    done
    return 1
}

# criu_source DIR: the tarball. It is fetched unless it is in the cache, or hack/package has given it to this root.
criu_source() {
    local kept
    for kept in "$BUILD/given/$CRIU_TARBALL" "$CRIU_CACHE/$CRIU_TARBALL"; do
        [ ! -e "$kept" ] || { cp "$kept" "$1/" && return; }
    done
    criu_fetch "$1"
}

# criu_build DIR: from the tarball in DIR into the cache. The tarball is kept, since whoever passes the program on
# owes its source.
criu_build() {
    local tarball=$1/$CRIU_TARBALL source=$1/source
    mkdir -p "$source" "$CRIU_CACHE" &&
        tar -C "$source" --strip-components=1 -xf "$tarball" &&
        make -C "$source" -j"$(nproc)" ${CROSS:+"ARCH=${CROSS%%-*}"} WERROR=0 NO_GNUTLS=1 \
            NETWORK_LOCK_DEFAULT=NETWORK_LOCK_NFTABLES criu &&
        cp "$tarball" "$source/COPYING" "$CRIU_CACHE" &&
        "${CROSS}strip" -o "$CRIU_CACHE/criu.$$" "$source/criu/criu" &&
        mv "$CRIU_CACHE/criu.$$" "$CRIU_CACHE/criu"
}

# criu_install: $CRIU_CACHE/criu, and on the PATH, where nodes look for it. Builds once for each machine, which takes
# minutes. Fails, and says why, when it cannot be had.
criu_install() {
    local work rc=0
    if [ ! -x "$CRIU_CACHE/criu" ]; then
        (install_packages "${CRIU_BUILD_PACKAGES[@]}") || return 1
        step "building CRIU $CRIU_VERSION"
        work=$(mktemp -d)
        { criu_source "$work" && criu_build "$work"; } >"$work/log" 2>&1 || rc=1
        [ $rc = 0 ] || tail -20 "$work/log" >&2
        rm -rf "$work"
        [ $rc = 0 ] || return 1
    fi
    (install_packages "${CRIU_RUN_PACKAGES[@]}") || return 1
    PATH=$CRIU_CACHE:$PATH
}
