# Flux's controllers, out of their Go modules, for long tests. Sourced after replacements.sh, whose directories it uses.

FLUX_MODULES=(github.com/fluxcd/{source,kustomize}-controller@v1.9.0)
# As in their go.mod, whose replacements do not apply to another module.
FLUX_DIGEST=github.com/opencontainers/go-digest@v1.0.1-0.20220411205349-bde1400a84be

# In one module and without optimisation, as in replacements_install.
flux_install() (
    local images=$BUILD/images/replacements work module name
    install_packages git busybox-static
    go_find
    export CGO_ENABLED=0 GOTOOLCHAIN=auto
    for module in "${FLUX_MODULES[@]}"; do replacement_link "$module"; done
    [ ! -e "$images/kustomize-controller.tar" ] || return 0
    step "building Flux"
    mkdir -p "$images"
    work=$(mktemp -d)
    go -C "$work" mod init flux
    go -C "$work" mod edit -replace "${FLUX_DIGEST%@*}=$FLUX_DIGEST"
    go -C "$work" get "${FLUX_MODULES[@]}"
    for module in "${FLUX_MODULES[@]%@*}"; do
        name=${module##*/}
        go -C "$work" build -mod=mod -trimpath -buildvcs=false -gcflags='all=-N -l -dwarf=false' -ldflags '-s -w' \
            -o "$name/$name" "$module" || die "$module could not be built"
        IMAGE_USER=65534:65534 IMAGE_ENTRYPOINT=/$name image_pack "$images/$name.new" "katena.local/$name:1" "$work/$name"
        mv "$images/$name".{new,tar}
    done
    rm -rf "$work"
)
