# The container runtime of the package, the portable archive and the image, built from Go modules, which Go verifies against its
# checksum database (docs/internals/packaging.md#the-container-runtime). Sourced after common.sh, debian.sh and go_programs.sh, not run.

CONTAINERD_VERSION=v2.3.8
RUNC_VERSION=v1.6.1
CNI_PLUGINS_VERSION=v1.10.0
RUNTIME_GO=go1.27.3 # the host's may lack security fixes of the standard library
CONTAINERD_NEWEST=v2.4.3 # only for tests

# Each build is kept as NAME-VERSION, laid out like the archive. Raise the number when the way of building changes.
RUNTIME_CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/katena/runtime/1-$RUNTIME_GO-$(debian_suite)-$ARCH
RUNTIME_TREES=("$RUNTIME_CACHE/"{containerd-$CONTAINERD_VERSION,runc-$RUNC_VERSION,cni-plugins-$CNI_PLUGINS_VERSION})

# runtime_licenses TAGS PACKAGE...: prints the licenses and notices of all modules that are linked into these.
runtime_licenses() {
    local module dir
    go list -mod=mod -deps -tags "$1" -f '{{with .Module}}{{.Path}} {{.Dir}}{{end}}' "${@:2}" | LC_ALL=C sort -u |
        while read -r module dir; do
            printf '\n==== %s ====\n\n' "$module"
            find "$dir" -maxdepth 1 -type f -iregex '.*/\(licen[cs]e\|copying\|notice\)[^/]*' -print0 | LC_ALL=C sort -z | xargs -0r cat
        done
}

# runtime_build NAME MODULE VERSION DIRECTORY TAGS LINKER_FLAGS PACKAGE...: unless it is in the cache. The packages are paths
# within the module. Each module is built by itself, so that it has the dependencies with which it was released.
runtime_build() (
    local cached=$RUNTIME_CACHE/$1-$3 packages=("${@:7}")
    packages=("${packages[@]/#/$2}")
    mkdir -p "$RUNTIME_CACHE"
    exec 9>"$cached.lock"
    flock 9
    [ ! -d "$cached" ] || return 0
    step "building $1 $3"
    go_find
    rm -rf "$cached.work"
    mkdir -p "$cached.work/tree/share/doc/$1"
    cd "$cached.work" || exit
    export GOARCH=$ARCH GOTOOLCHAIN=$RUNTIME_GO GOGC=400
    {
        go mod init program && go get "${packages[@]/%/@$3}" &&
            go build -mod=mod -trimpath -buildvcs=false -gcflags=all=-dwarf=false -tags "$5" -ldflags "-s -w $6" \
                -o "tree/libexec/$4/" "${packages[@]}" &&
            runtime_licenses "$5" "${packages[@]}" >"tree/share/doc/$1/copyright"
    } 2>log || { tail -20 log >&2; die "$1 $3 could not be built"; }
    mv tree "$cached"
    rm -rf "$cached.work"
)

# containerd_install VERSION: without the plugins that katena's configuration does not use.
containerd_install() {
    local module=github.com/containerd/containerd/v2
    CGO_ENABLED=0 runtime_build containerd $module "$1" katena \
        no_btrfs,no_devmapper,no_zfs,no_tracing,no_rdt,no_systemd,grpcnotrace,urfave_cli_no_docs \
        "-X $module/version.Version=$1" /cmd/{containerd,containerd-shim-runc-v2,ctr}
}

# containerd_debian13_install: its containerd 1.7 in build/tools/containerd-trixie/usr/bin, for tests.
containerd_debian13_install() {
    local dir=$TOOLS/containerd-trixie
    [ ! -d "$dir/usr" ] || return 0
    debian_download trixie "$dir/apt" containerd || die "the containerd of Debian 13 could not be had"
    dpkg-deb -x "$dir"/apt/archives/containerd_*.deb "$dir"
    rm -rf "$dir/apt"
}

# runtime_install: makes RUNTIME_TREES.
runtime_install() {
    local plugins=github.com/containernetworking/plugins
    install_packages gcc libc6-dev pkg-config libseccomp-dev
    containerd_install $CONTAINERD_VERSION
    CGO_ENABLED=1 runtime_build runc github.com/opencontainers/runc $RUNC_VERSION katena \
        seccomp,netgo,osusergo,urfave_cli_no_template,godbus_no_tcp "" ""
    CGO_ENABLED=0 runtime_build cni-plugins $plugins $CNI_PLUGINS_VERSION cni "" \
        "-X $plugins/pkg/utils/buildversion.BuildVersion=$CNI_PLUGINS_VERSION" /plugins/{main/bridge,main/loopback,ipam/host-local,meta/portmap}
}

# runtime_path [VERSION OF CONTAINERD]: prints the directories of containerd and runc, for the PATH of a test.
runtime_path() {
    echo "$RUNTIME_CACHE/containerd-${1:-$CONTAINERD_VERSION}/libexec/katena:$RUNTIME_CACHE/runc-$RUNC_VERSION/libexec/katena"
}

# runtime_lay_out DIR KATENA: DIR/bin/katena is that binary, and runs pods as it does in the archive, but with the host's
# libraries and other commands. For tests and benchmarks.
runtime_lay_out() {
    install -D "$2" "$1/bin/katena"
    cp -rf "${RUNTIME_TREES[@]/%//libexec}" "$1/"
    tar -xOf "$ROOT/build/images/busybox.tar" layer.tar | tar -xO --wildcards '*bin/busybox' >"$1/libexec/busybox"
    chmod +x "$1/libexec/busybox"
}
