# Whole nodes, for ./hack/bench --node (docs/results/node.md). Sourced, not run.
. "$ROOT/hack/lib/debian.sh"
. "$ROOT/hack/lib/go_programs.sh"
. "$ROOT/hack/lib/runtime.sh"

# bench_node [package|archive|debian|PATH...]: the first two have the same runtime; debian has the host's.
bench_node() (
    local node nodes=()
    [ "$(id -u)" = 0 ] || die "--node needs root"
    [ $# -gt 0 ] || set -- package debian
    install_packages "${BUILD_PACKAGES[@]}" "${RUN_PACKAGES[@]}" e2fsprogs openssl
    [ -n "${SKIP_BUILD:-}" ] || "$ROOT/hack/build" release --target katena >&2
    clients_install
    image_build "$BUILD/images"
    runtime_install
    # Copies share no memory with other processes of the host.
    copies=$(mktemp -d)
    trap 'rm -rf "$copies"' EXIT
    install -D -t "$copies/debian/bin" "$BUILD/katena" "$(command -v containerd)" "$(command -v containerd-shim-runc-v2)"
    runtime_lay_out "$copies/package" "$BUILD/katena"
    for node; do
        case $node in
        package | archive | debian) nodes+=("$node=$copies/${node/archive/package}/bin/katena") ;;
        *) nodes+=("$node=$(realpath -e "$node")") ;;
        esac
    done
    KATENA=$BUILD/katena PATH=$copies/debian/bin:$PATH \
        python3 -Bu "$ROOT/test/bench/node.py" "$TOOLS/kubectl-1.35" "$BUILD/images/busybox.tar" "${nodes[@]}"
)
