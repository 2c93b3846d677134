# The commands that the Debian package has in /usr/lib/katena, laid out as in the portable archive
# (docs/internals/packaging.md#the-debian-package). Sourced after portable.sh and runtime.sh, not run.

BUNDLE_PACKAGES=$PORTABLE_PACKAGES-bundle

# bundle_install: builds and fetches them. Once they are cached, it needs no network.
bundle_install() (
    PORTABLE_PACKAGES=$BUNDLE_PACKAGES
    runtime_install
    mkdir -p "$BUNDLE_PACKAGES.work"
    exec 9>"$BUNDLE_PACKAGES.lock"
    flock 9
    cd "$BUNDLE_PACKAGES.work" || exit
    portable_fetch haproxy busybox-static
    rm -rf debs
)

# bundle_lay_out DIR DOC: the commands go below DIR, and their licences into DOC.
bundle_lay_out() {
    local PORTABLE_PACKAGES=$BUNDLE_PACKAGES doc
    mkdir -p "$1"
    cp -r "${RUNTIME_TREES[@]/%//libexec}" "$1/"
    chmod -R go+rX "$1"
    portable_commands "$1" libexec busybox-static busybox
    portable_commands "$1" libexec/fallback haproxy haproxy # apt updates the host's, so that is preferred
    find "${RUNTIME_TREES[@]}" "$BUNDLE_PACKAGES"/{haproxy,busybox-static} -name copyright -printf '%h\n' |
        while read -r doc; do install -m644 "$doc/copyright" "$2/copyright.${doc##*/}"; done
    cat "$ROOT/deploy/debian/copyright.bundle" >>"$2/copyright"
}

# bundle_field PACKAGE FIELD
bundle_field() {
    sed -n "s/^$2: //p" "$BUNDLE_PACKAGES/$1/DEBIAN/control"
}

# bundle_variables: prints those that deploy/debian/control uses.
bundle_variables() {
    local package source version sources=''
    for package in haproxy busybox-static; do
        read -r source version <<<"$(bundle_field $package Source | tr -d '()')"
        sources+="${source:-$package} (= ${version:-$(bundle_field $package Version)}), $(bundle_field $package Built-Using), "
    done
    echo "bundle:Built-Using=$sources"
    echo "bundle:Depends=$(bundle_field haproxy Depends | tr , '\n' | grep -E '^ ?z?lib' | paste -sd,)"
}
