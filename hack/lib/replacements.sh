# Programs that take the places of built-in parts, out of their Go modules, for long tests. Sourced, not run.
#
#   build/images/replacements/PROGRAM.tar    katena.local/PROGRAM:1
#   build/tools/replacements/MODULE          a link to the module, for its chart or manifests

METRICS_SERVER=sigs.k8s.io/metrics-server@v0.8.1
METALLB=go.universe.tf/metallb@v0.15.2
CILIUM=github.com/cilium/cilium@v1.20.5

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
    mkdir -p "$images"
    exec 9>"$images.lock"
    flock 9
    [ ! -e "$images/speaker.tar" ] || return 0
    step "building metrics-server and MetalLB"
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

# cilium_rootfs DIR PROGRAMS: what the chart's containers run. The agent compiles its BPF programs on the node.
cilium_rootfs() {
    local dir=$1 source=$TOOLS/replacements/cilium name
    local tools=(/bin/bash /usr/bin/clang-19 /usr/sbin/{xtables-nft-multi,ipset})
    image_rootfs_busybox "$dir"
    mkdir -p "$dir"/{usr/bin,run,var/lib/cilium}
    ln -s /run "$dir/var/run"
    ldd "${tools[@]}" | grep -o '/[^ ]*\.so[^ :]*' | sort -u | xargs cp -L --parents -t "$dir"
    cp -r --parents -t "$dir" /usr/lib/*/xtables /etc/protocols
    install -t "$dir/bin" "${tools[@]}"
    mv "$dir"/bin/clang{-19,}
    for name in ip{,6}tables{,-save,-restore}; do ln -s xtables-nft-multi "$dir/bin/$name"; done
    install "$2/daemon" "$dir/usr/bin/cilium-agent"
    install "$2/operator" "$dir/usr/bin/cilium-operator-generic"
    install "$2/responder" "$dir/usr/bin/cilium-health-responder"
    install "$2/cilium-dbg" "$dir/usr/bin/"
    install -D -t "$dir/opt/cni/bin" "$2/cilium-cni"
    install -D -t "$dir/cni" /usr/lib/cni/loopback
    install -t "$dir" "$source"/{images/cilium/init-container.sh,plugins/cilium-cni/{install-plugin,cni-uninstall}.sh}
    tar -C "$source" -c --exclude '*tests' --mode u+w bpf | tar -C "$dir/var/lib/cilium" -x
}

# In its own module, which replaces others.
cilium_install() (
    local image=$BUILD/images/replacements/cilium work
    go_find
    # shellcheck disable=SC2031 # nothing is taken from the function above
    export CGO_ENABLED=0 GOTOOLCHAIN=auto
    replacement_link $CILIUM
    [ ! -e "$image.tar" ] || return 0
    install_packages clang-19 iptables ipset netbase
    step "building Cilium"
    mkdir -p "${image%/*}"
    work=$(mktemp -d)
    go -C "$TOOLS/replacements/cilium" build -trimpath -buildvcs=false -gcflags='all=-N -l -dwarf=false' \
        -tags osusergo,ipam_provider_operator -ldflags '-s -w' \
        -o "$work/programs/" ./{daemon,operator,cilium-dbg,cilium-health/responder,plugins/cilium-cni} ||
        die "Cilium could not be built"
    cilium_rootfs "$work/root" "$work/programs"
    image_pack "$image.new" katena.local/cilium:1 "$work/root"
    mv "$image".{new,tar}
    rm -rf "$work"
)
