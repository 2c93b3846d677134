# blst, the library behind votes that are added up (pkg/ledger/chain/bls.h), out of its Go module, which carries the C
# source. Sourced, not run.

BLST_MODULE=github.com/supranational/blst
BLST_VERSION=v0.3.17
BLST_SUM=h1:OyduggShfN3CWEDdrqChEUZyt1iIsVAFApTKSzqoxAo=

# blst_fetch DIR: prints where below DIR the source of the module is.
blst_fetch() {
    local answer
    answer=$(cd "$1" && GOPATH=$1 GOMODCACHE=$1/modules GOFLAGS=-modcacherw go mod download -json "$BLST_MODULE@$BLST_VERSION") || {
        sed -n 's/^.*"Error": "\(.*\)".*$/\1/p' <<<"$answer" >&2
        return 1
    }
    grep -qF "\"Sum\": \"$BLST_SUM\"" <<<"$answer" || {
        echo "the source of blst $BLST_VERSION is not the one that is expected" >&2
        return 1
    }
    sed -n 's/^.*"Dir": "\(.*\)".*$/\1/p' <<<"$answer"
}

# blst_build SOURCE DIR: for any processor of this architecture.
blst_build() {
    (cd "$2" && sh "$1/build.sh" -D__BLST_PORTABLE__ -Wno-error) >"$2/build.log" 2>&1 || {
        tail -20 "$2/build.log" >&2
        return 1
    }
    cp "$1/bindings/blst.h" "$1/bindings/blst_aux.h" "$2"
}

# blst_install: build/blst/libblst.a and its headers. Fails, and says why, when they cannot be had.
blst_install() {
    local dir=$BUILD/blst work source rc=0
    [ "$(cat "$dir/version" 2>/dev/null)" != "$BLST_VERSION" ] || return 0
    command -v go >/dev/null || install_packages golang-go ca-certificates
    step "building blst"
    work=$(mktemp -d)
    rm -rf "$dir"
    mkdir -p "$dir"
    source=$(blst_fetch "$work") && blst_build "$source" "$dir" && echo "$BLST_VERSION" >"$dir/version" || rc=1
    rm -rf "$work"
    return $rc
}
