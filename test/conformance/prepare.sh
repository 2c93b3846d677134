# The programs and images of the conformance tests, made once. Sourced by hack/conformance.

CONFORMANCE=$TOOLS/conformance
KUBERNETES_VERSION=$(awk '$2 == "k8s.io/kubernetes" { print $3 }' "$ROOT/test/conformance/go.mod")

# Without optimisation, which takes the compiler longer than it saves the tests.
conformance_go() {
    CGO_ENABLED=0 GOFLAGS='-mod=mod -trimpath -buildvcs=false' go -C "$CONFORMANCE/module" "$1" \
        -gcflags='all=-N -l -dwarf=false' -ldflags "-s -w -X k8s.io/component-base/version.gitVersion=$KUBERNETES_VERSION" \
        "${@:2}"
}

conformance_build() {
    [ ! -e "$CONFORMANCE/built-$KUBERNETES_VERSION" ] || return 0
    command -v go >/dev/null || die "the conformance tests are built with Go 1.25 or later: put it on the PATH"
    step "building the tests of Kubernetes $KUBERNETES_VERSION (a quarter of an hour on two cores)"
    rm -rf "$CONFORMANCE/images"
    install -D -m 644 "$ROOT/test/conformance/go.mod" "$CONFORMANCE/module/go.mod"
    conformance_go test -c -vet=off -o ../e2e.test k8s.io/kubernetes/test/e2e
    conformance_go build -o ../ k8s.io/kubernetes/test/images/{agnhost,nonewprivs} k8s.io/sample-apiserver \
        github.com/onsi/ginkgo/v2/ginkgo
    touch "$CONFORMANCE/built-$KUBERNETES_VERSION"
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

# The images that the tests ask for, under their names and tags, of Debian's programs and those built above.
conformance_images() {
    [ ! -d "$CONFORMANCE/images" ] || return 0
    install_packages bind9-dnsutils netcat-openbsd wget
    step "building the images of the tests"
    local work root source name
    work=$(mktemp -d)
    source=$(go env GOMODCACHE)/k8s.io/kubernetes@$KUBERNETES_VERSION/test/images
    mkdir "$work/images"
    pack() { image_pack "$work/images/${1/:/-}.tar" "katena.local/$1" "$root" "${@:2}"; }

    root=$work/nginx
    image_rootfs_nginx "$root"
    for name in nginx:1.14-4 nginx:1.15-4; do pack $name /usr/sbin/nginx; done
    IMAGE_USER=65535:65535 pack pause:3.10.1 sh -c 'trap "exit 0" TERM INT; sleep inf & wait'
    IMAGE_USER=1234 pack nonroot:1.4 sh
    install -m 6755 "$CONFORMANCE/nonewprivs" "$root/bin/nnp"
    pack nonewprivs:1.3 nnp
    unpack_package "$work/etcd" etcd-server
    install -D -t "$root/usr/local/bin" "$work/etcd/usr/bin/etcd"
    pack etcd:3.6.6-0 etcd

    root=$work/sample
    install -D -t "$root" "$CONFORMANCE/sample-apiserver"
    IMAGE_ENTRYPOINT=/sample-apiserver pack sample-apiserver:1.29.2

    # The shell of Debian's busybox drops variables such as data-1, and its wget crashes on -T.
    root=$work/tools
    image_rootfs_busybox "$root"
    rootfs_add "$root" bash wget
    install -D "$root/bin/bash" "$root/usr/bin/sh" # first on the PATH; one test wants the words of busybox's /bin/sh
    pack busybox:1.37.0-1 sh
    ln -sf bash "$root/bin/sh"
    rootfs_add "$root" dig nslookup getent curl nc.openbsd ip ss
    pack jessie-dnsutils:1.7 sh
    install -t "$root" "$CONFORMANCE/agnhost" "$source"/agnhost/porter/localhost.{crt,key} "$source"/nautilus/html/*
    ln -s agnhost "$root/agnhost-2"
    mkdir "$root/uploads"
    for name in agnhost:2.55 agnhost:2.59; do IMAGE_ENTRYPOINT=/agnhost pack $name pause; done
    IMAGE_ENTRYPOINT=/agnhost pack nautilus:1.7 test-webserver

    mv "$work/images" "$CONFORMANCE/images"
    rm -rf "$work"
}
