# The programs and images of the conformance tests, made once. Sourced by hack/conformance and hack/lib/tool.

CONFORMANCE=$TOOLS/conformance
KUBERNETES_VERSION=$(awk '$2 == "k8s.io/kubernetes" { print $3 }' "$ROOT/test/conformance/go.mod")

# Without optimisation, which takes the compiler longer than it saves the tests.
conformance_go() {
    local version="-X k8s.io/component-base/version" major minor
    IFS=. read -r major minor _ <<<"${KUBERNETES_VERSION#v}"
    CGO_ENABLED=0 GOFLAGS='-mod=mod -trimpath -buildvcs=false' go -C "$CONFORMANCE/module" "$1" \
        -gcflags='all=-N -l -dwarf=false' \
        -ldflags "-s -w $version.gitVersion=$KUBERNETES_VERSION $version.gitMajor=$major $version.gitMinor=$minor" \
        "${@:2}"
}

conformance_build() {
    [ ! -e "$CONFORMANCE/built-$KUBERNETES_VERSION" ] || return 0
    command -v go >/dev/null || die "the conformance tests are built with Go 1.26 or later: put it on the PATH"
    step "building the tests of Kubernetes $KUBERNETES_VERSION (a quarter of an hour on two cores)"
    rm -rf "$CONFORMANCE/images"
    install -D -m 644 "$ROOT/test/conformance/go.mod" "$CONFORMANCE/module/go.mod"
    conformance_go test -c -vet=off -o ../e2e.test k8s.io/kubernetes/test/e2e
    conformance_go build -o ../ k8s.io/kubernetes/test/images/{agnhost,nonewprivs} k8s.io/kubernetes/cmd/kubectl \
        k8s.io/sample-apiserver github.com/onsi/ginkgo/v2/ginkgo
    touch "$CONFORMANCE/built-$KUBERNETES_VERSION"
}

# Kubernetes' kubelet and control plane in build/tools/kubelet, for the twin test.
kubelet_build() {
    [ ! -e "$TOOLS/kubelet/built-$KUBERNETES_VERSION" ] || return 0
    step "building the programs of Kubernetes $KUBERNETES_VERSION (a quarter of an hour on two cores)"
    go_find
    install -D -m 644 "$ROOT/test/conformance/go.mod" "$CONFORMANCE/module/go.mod"
    GOTOOLCHAIN=auto conformance_go build -o "$TOOLS/kubelet/" k8s.io/kubernetes/cmd/{kubelet,kube-apiserver,kube-controller-manager}
    unpack_package "$TOOLS/kubelet" etcd-server
    ln -sf usr/bin/etcd "$TOOLS/kubelet/etcd"
    touch "$TOOLS/kubelet/built-$KUBERNETES_VERSION"
}

# rootfs_add DIR PROGRAM...: programs of this host with their libraries, in the place of busybox's.
rootfs_add() {
    local dir=$1 program path library
    for program in "${@:2}"; do
        path=$(PATH=/usr/bin:/usr/sbin command -v "$program")
        install "$path" "$dir/bin/${program%.*}"
        for library in $(ldd "$path" | grep -o '/[^ ]*'); do install -D "$library" "$dir$library"; done
    done
}

# registry_add DIR TAG TAR: an image of image_pack, as the files that agnhost's registry serves.
registry_add() {
    local dir=$1 config layer digest
    mkdir -p "$dir"/{blobs,manifests}
    store() { install -D -m 644 "$dir/$1" "$dir/$1s/sha256/${digest:7:2}/${digest:7}/data" && rm "$dir/$1"; }
    blob() {
        tar -xOf "$1" "$(tar -xOf "$1" manifest.json | jq -r ".[0].$2")" >"$dir/blob"
        digest=sha256:$(sha256sum <"$dir/blob" | cut -d' ' -f1)
        printf '{"mediaType": "application/vnd.oci.image.%s", "digest": "%s", "size": %d}' "$3" "$digest" "$(wc -c <"$dir/blob")"
        store blob
    }
    config=$(blob "$3" Config config.v1+json)
    layer=$(blob "$3" 'Layers[0]' layer.v1.tar)
    printf '{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json", "config": %s, "layers": [%s]}' \
        "$config" "$layer" >"$dir/manifest"
    digest=sha256:$(sha256sum <"$dir/manifest" | cut -d' ' -f1)
    store manifest
    echo "$digest" >"$dir/manifests/$2"
}

# The images that the tests ask for, under their names and tags, of Debian's programs and those built above.
conformance_images() {
    local work root source name recipe coredns=$TOOLS/others/bin/coredns
    [ -x "$coredns" ] || coredns=
    recipe=$({ declare -f conformance_images registry_add rootfs_add; echo "${coredns:+coredns}"; } | sha256sum)
    [ ! -d "$CONFORMANCE/images" ] || [ "$(cat "$CONFORMANCE/recipe" 2>/dev/null)" != "$recipe" ] || return 0
    install_packages bind9-dnsutils conntrack netcat-openbsd wget
    step "building the images of the tests"
    work=$(mktemp -d)
    source=$(go env GOMODCACHE)/k8s.io/kubernetes@$KUBERNETES_VERSION/test/images
    mkdir "$work/images"
    pack() { image_pack "$work/images/${1/:/-}.tar" "katena.local/$1" "$root" "${@:2}"; }

    root=$work/nginx
    image_rootfs_nginx "$root"
    for name in nginx:1.27.0-2 nginx:1.28.0-2; do pack $name /usr/sbin/nginx; done
    IMAGE_USER=65535:65535 pack pause:3.10.2 sh -c 'trap "exit 0" TERM INT; sleep inf & wait'
    IMAGE_USER=1234 pack nonroot:1.5 sh
    install -m 6755 "$CONFORMANCE/nonewprivs" "$root/bin/nnp"
    pack nonewprivs:1.4 nnp
    unpack_package "$work/etcd" etcd-server
    install -D -t "$root/usr/local/bin" "$work/etcd/usr/bin/etcd"
    pack etcd:3.7.0-0 etcd

    root=$work/conntrack
    conformance_go build -o "$root/server" k8s.io/kubernetes/test/images/regression-issue-74839
    IMAGE_ENTRYPOINT=/server pack regression-issue-74839:1.5

    # The test of image volumes reads two files, and expects the name of the original's base image in one.
    root=$work/kitten
    install -D -m 644 -t "$root" "$source"/kitten/html/*
    install -D -m 644 /dev/stdin "$root/etc/os-release" <<<'NAME="stands in for Alpine Linux"'
    pack kitten:1.8 none

    root=$work/sample
    install -D -t "$root" "$CONFORMANCE/sample-apiserver"
    IMAGE_ENTRYPOINT=/sample-apiserver pack sample-apiserver:1.29.2

    # The shell of Debian's busybox drops variables such as data-1, and its wget crashes on -T.
    root=$work/tools
    image_rootfs_busybox "$root"
    rootfs_add "$root" bash wget
    install -D "$root/bin/bash" "$root/usr/bin/sh" # first on the PATH; one test wants the words of busybox's /bin/sh
    pack busybox:1.37.0-2 sh
    pack hostpathplugin:v1.17.1 sh # without the driver: the tests of claims that need no kubelet only let it sleep
    ln -sf bash "$root/bin/sh"
    rootfs_add "$root" dig nslookup getent curl nc.openbsd dd printenv ip ss nsenter # busybox's nsenter starts its own programs, not the host's
    pack glibc-dns-testing:2.1.1 sh
    rootfs_add "$root" conntrack
    pack distroless-iptables:v0.9.10 sh
    echo 'user-defined-in-image:x:1000:1000::/:/bin/sh' >>"$root/etc/passwd"
    printf '%s\n' user-defined-in-image:x:1000: group-defined-in-image:x:50000:user-defined-in-image >>"$root/etc/group"
    install -t "$root" "$CONFORMANCE/agnhost" "$source"/agnhost/porter/localhost.{crt,key} "$source"/nautilus/html/*
    ln -s agnhost "$root/agnhost-2"
    mkdir -m 1777 "$root/uploads" "$root/var/tmp"
    registry_add "$root/var/registry/pause" testing "$work/images/pause-3.10.2.tar"
    IMAGE_ENTRYPOINT=/agnhost pack agnhost:2.55 pause
    IMAGE_ENTRYPOINT=/agnhost pack nautilus:1.8 test-webserver
    [ -z "$coredns" ] || install -t "$root" "$coredns" # for one of the other tests
    IMAGE_ENTRYPOINT=/agnhost pack agnhost:2.66.1 pause

    rm -rf "$CONFORMANCE/images"
    mv "$work/images" "$CONFORMANCE/images"
    echo "$recipe" >"$CONFORMANCE/recipe"
    rm -rf "$work"
}
