# Programs that take the places of built-in parts, out of their Go modules, for long tests. Sourced, not run.
#
#   build/images/replacements/PROGRAM.tar    katena.local/PROGRAM:1
#   build/tools/replacements/MODULE          a link to the module, for its chart or manifests

METRICS_SERVER=sigs.k8s.io/metrics-server@v0.8.1
METALLB=go.universe.tf/metallb@v0.15.2

# replacement_link MODULE@VERSION
replacement_link() {
    local module=${1%@*} dir
    dir=$(cd / && go mod download -json "$1" | sed -n 's/.*"Dir": "\(.*\)",/\1/p')
    [ -n "$dir" ] || die "$1 could not be had"
    mkdir -p "$TOOLS/replacements"
    ln -sfn "$dir" "$TOOLS/replacements/${module##*/}"
}

# In one module, so that Kubernetes' libraries are compiled once; and without optimisation, which takes the compiler longer
# than it saves the tests.
replacements_install() (
    local images=$BUILD/images/replacements work package name
    go_find
    export CGO_ENABLED=0 GOTOOLCHAIN=auto
    replacement_link $METRICS_SERVER
    replacement_link $METALLB
    [ ! -e "$images/speaker.tar" ] || return 0
    step "building metrics-server and MetalLB"
    mkdir -p "$images"
    work=$(mktemp -d)
    go -C "$work" mod init replacements
    go -C "$work" get $METRICS_SERVER $METALLB
    for package in "${METRICS_SERVER%@*}/cmd/metrics-server" "${METALLB%@*}"/{controller,speaker}; do
        name=${package##*/}
        go -C "$work" build -mod=mod -trimpath -buildvcs=false -gcflags='all=-N -l -dwarf=false' -ldflags '-s -w' \
            -o "$name/$name" "$package" || die "$package could not be built"
        IMAGE_ENTRYPOINT=/$name image_pack "$images/$name.new" "katena.local/$name:1" "$work/$name"
        mv "$images/$name".{new,tar}
    done
    rm -rf "$work"
)
