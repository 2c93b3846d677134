# kubectl and Helm out of their Go modules, for the package. Sourced, not run.

KUBECTL_VERSION=37.3 # of Kubernetes 1 and of its modules 0
HELM_VERSION=v4.1.4
GO_VERSION=go1.26.8

# go_find: puts a Go on the PATH that fetches by itself the compiler that a module asks for. That of Debian 12 cannot,
# but it can fetch a later one, which is a module, too.
go_find() {
    command -v go >/dev/null || install_packages golang-go ca-certificates
    [ -z "$(go env GOTOOLCHAIN)" ] || return 0
    local module dir
    module=golang.org/toolchain@v0.0.1-$GO_VERSION.linux-$(go env GOARCH)
    dir=$TOOLS/go/$module
    (cd / && GOMODCACHE=$TOOLS/go GOFLAGS=-modcacherw go mod download "$module") || die "$GO_VERSION could not be had"
    chmod -R +x "$dir/bin" "$dir/pkg/tool"
    PATH=$dir/bin:$PATH
}

# go_build DIR MODULE PACKAGE LINKER_FLAGS: makes DIR/program, for ARCH. What is fetched is held against Go's checksum
# database.
go_build() (
    step "building $2"
    go_find
    cd "$1" || exit
    export CGO_ENABLED=0 GOTOOLCHAIN=auto
    [ -e go.mod ] || go mod init program
    go get "$2"
    GOARCH=$ARCH go build -mod=mod -trimpath -buildvcs=false -ldflags "-s -w $4" -o program "$3"
)

# kubectl_build DIR. The module is a library: its main function is in one that cannot be depended on.
kubectl_build() {
    local flags='' package
    mkdir -p "$1"
    cp "$ROOT/hack/lib/kubectl.go" "$1/"
    for package in k8s.io/component-base/version k8s.io/client-go/pkg/version; do
        flags+=" -X $package.gitVersion=v1.$KUBECTL_VERSION -X $package.gitMajor=1 -X $package.gitMinor=${KUBECTL_VERSION%.*}"
    done
    go_build "$1" "k8s.io/kubectl@v0.$KUBECTL_VERSION" . "$flags"
}

# helm_build DIR
helm_build() {
    mkdir -p "$1"
    go_build "$1" "helm.sh/helm/v4@$HELM_VERSION" helm.sh/helm/v4/cmd/helm "-X helm.sh/helm/v4/internal/version.version=$HELM_VERSION"
}
