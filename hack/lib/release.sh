# Earlier releases, built from the repository's history, for tests beside them. Sourced, not run; ROOT is set.

# The first release.
RELEASE_FIRST=f193381d7f5d48a46a8b984b4be437bfc899568f
# The last one that hides a client's address from the host's network of another node, whatever the Service asks for.
RELEASE_MASQUERADING=dc4b53341a244e15118234babacc3ba0eb3b82fe
# 0.2.0.
RELEASE_SECOND=d33d55142bdb68108c80e1ac567652008dc24311
# 0.3.0, the last one without partition policies.
RELEASE_THIRD=7c5a7d5bef62990a6f9649769304a0586951e533
# 0.6.0, the last one that does not give its peers old blocks.
RELEASE_SIXTH=c7261db00e5a0e4935876449bdab79dcabcadaab
# 0.7.0, the last one of feature level 5.
RELEASE_SEVENTH=f2baaf167889d1bbdac1a1a3abf4f4331c1c2d9c
# 0.8.0, the only one of feature level 6.
RELEASE_EIGHTH=1c602f953b7a433e62a19d77eebfe1786a7acc21
# 0.9.0, the last one that serves the API of Kubernetes 1.35.
RELEASE_NINTH=842b3512707214a551ba05c87b777b5f0529bc96
# 0.10.1, the last one whose servers answer requests from their local state.
RELEASE_LOCAL_READS=f281d869a721f8a1603046f2e18610a20830dfb9
# 0.11.0, the last one whose servers answer people from their local state after a start or a stall.
RELEASE_STALE_STARTS=b11f6cb2648f381e13bc99667e2ffe2a0998a1f8
# The newest one. What stands as it did then was found clean (./hack/test lint).
RELEASE_NEWEST=b11f6cb2648f381e13bc99667e2ffe2a0998a1f8

# release_fetch COMMIT: gets it, where a clone lacks the history. Tests have no way out, so this comes before them.
release_fetch() {
    git -C "$ROOT" cat-file -e "$1^{commit}" 2>/dev/null || git -C "$ROOT" fetch --quiet --depth 1 origin "$1"
}

# release_prepare COMMIT: that, and the packages which it is built with. After common.sh.
release_prepare() {
    local packages
    release_fetch "$1"
    read -ra packages < <(git -C "$ROOT" show "$1:hack/lib/common.sh" | sed -n '/^BUILD_PACKAGES=(/,/^)/s/^ //p' | xargs)
    install_packages "${packages[@]}"
}

# release_build [COMMIT]: builds its katena, once for each machine, and prints where that is.
release_build() {
    local commit=${1:-$RELEASE_FIRST}
    local dir=${XDG_CACHE_HOME:-$HOME/.cache}/katena/releases/$commit
    mkdir -p "$dir"
    (flock 9 && release_make "$commit" "$dir") 9>"$dir/lock" >"$dir/build.log" 2>&1 || {
        tail -20 "$dir/build.log" >&2
        return 1
    }
    echo "$dir/katena"
}

# release_make COMMIT DIR
release_make() {
    local source=$2/source
    [ ! -x "$2/katena" ] || return 0
    rm -rf "$source"
    mkdir "$source" &&
        git -C "$ROOT" archive "$1" | tar -x -C "$source" &&
        CCACHE_BASEDIR=$source "$source/hack/build" release --target katena &&
        mv "$source/build/katena" "$2/katena" &&
        rm -rf "$source"
}

# release_pack COMMIT SUFFIX [OPTION...]: runs its own hack/package, once for each machine, and prints the result's path.
# It has the tests' kubectl and images, and neither Helm nor CRIU. The first time needs the network.
release_pack() {
    local katena dir
    katena=$(release_build "$1") || return 1
    dir=${katena%/*}/$2
    if ! compgen -G "$dir/*.$2" >/dev/null; then
        rm -rf "$dir"
        mkdir -p "$dir/source/build"
        git -C "$ROOT" archive "$1" | tar -x -C "$dir/source"
        ln -s "$ROOT/build/tools" "$dir/source/build/"
        cp -rL "$ROOT/build/images" "$dir/source/build/"
        XDG_CACHE_HOME=$dir/source/cache "$dir/source/hack/package" "${@:3}" --output "$dir" --katena "$katena" \
            --kubectl "$ROOT/build/tools/kubectl-1.35" --helm /bin/true --criu /bin/true >&2 || return 1
        rm -rf "$dir/source"
    fi
    echo "$dir"/*."$2"
}

release_portable() { release_pack "$1" tar --portable --uncompressed; }
release_package() { DPKG_DEB_COMPRESSOR_TYPE=none release_pack "$1" deb; }
