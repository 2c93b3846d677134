# The programs of the chart kube-prometheus-stack, for e2e/tests/diagnosis/long/stack.sh. Sourced, not run.
#
#   build/images/monitoring/PROGRAM.tar    katena.local/PROGRAM:1

PROMETHEUS=github.com/prometheus/prometheus@v0.313.1 # 3.13.1. Debian's cannot discover targets in Kubernetes
PROMETHEUS_OPERATOR=github.com/prometheus-operator/prometheus-operator@v0.93.0
KUBE_STATE_METRICS=k8s.io/kube-state-metrics/v2@v2.20.0

# monitoring_pack PROGRAM ROOTFS ENTRYPOINT
monitoring_pack() {
    local image=$BUILD/images/monitoring/$1
    mkdir -p "${image%/*}" "$2/etc"
    chmod 755 "$2"
    IMAGE_ENTRYPOINT=$3 image_pack "$image.new" "katena.local/$1:1" "$2"
    mv "$image".{new,tar}
    rm -rf "$2"
}

# monitoring_from_debian PACKAGE: its program has the same name.
monitoring_from_debian() {
    local rootfs
    [ ! -e "$BUILD/images/monitoring/$1.tar" ] || return 0
    rootfs=$(mktemp -d)
    unpack_package "$rootfs" "$1"
    ldd "$rootfs/usr/bin/$1" | grep -o '/[^ ]*\.so[^ :]*' | xargs cp -L --parents -t "$rootfs"
    monitoring_pack "$1" "$rootfs" "/usr/bin/$1"
}

# As replacements_install builds its programs.
monitoring_from_go() (
    local work package name
    [ ! -e "$BUILD/images/monitoring/kube-state-metrics.tar" ] || return 0
    go_find
    export CGO_ENABLED=0 GOTOOLCHAIN=auto
    step "building Prometheus, its operator and kube-state-metrics"
    work=$(mktemp -d)
    go -C "$work" mod init monitoring
    go -C "$work" get $PROMETHEUS $PROMETHEUS_OPERATOR $KUBE_STATE_METRICS
    for package in "${PROMETHEUS%@*}/cmd/prometheus" "${PROMETHEUS_OPERATOR%@*}"/cmd/{operator,prometheus-config-reloader} \
        "${KUBE_STATE_METRICS%@*}"; do
        name=$(basename "${package%/v2}")
        go -C "$work" build -mod=mod -trimpath -buildvcs=false -gcflags='all=-N -l -dwarf=false' -ldflags '-s -w' \
            -tags remove_all_sd,enable_kubernetes_sd -o "$name/bin/$name" "$package" || die "$package could not be built"
        monitoring_pack "$name" "$work/$name" "/bin/$name"
    done
    rm -rf "$work"
)

monitoring_install() {
    local package
    for package in prometheus-{alertmanager,node-exporter}; do monitoring_from_debian "$package"; done
    monitoring_from_go
}
