# The definitions of the Gateway API and its conformance suite, out of their Go modules. Sourced after go_programs.sh.

GATEWAY_API=$TOOLS/gateway-api
GATEWAY_API_VERSION=$(awk '$1 == "sigs.k8s.io/gateway-api" { print $2 }' "$ROOT/test/gateway/go.mod")
GATEWAY_API_GO=go1.27.3 # the modules refuse an older one

# gateway_api_source MODULE: prints its directory.
gateway_api_source() {
    (cd / && GOTOOLCHAIN=$GATEWAY_API_GO go mod download -json "$1@$GATEWAY_API_VERSION") | sed -n 's/.*"Dir": "\(.*\)",/\1/p' | grep .
}

# gateway_api_install: build/tools/gateway-api/gateway-api.yaml has the standard channel.
gateway_api_install() {
    local source file
    ! grep -qs "bundle-version: $GATEWAY_API_VERSION" "$GATEWAY_API/gateway-api.yaml" || return 0
    go_find
    source=$(gateway_api_source sigs.k8s.io/gateway-api) || die "the Gateway API $GATEWAY_API_VERSION could not be had"
    mkdir -p "$GATEWAY_API"
    for file in "$source"/config/crd/standard/*.yaml; do
        echo ---
        cat "$file"
    done >"$GATEWAY_API/new.$$"
    mv "$GATEWAY_API/new.$$" "$GATEWAY_API/gateway-api.yaml"
}

# gateway_api_suite_install: beside that conformance.test, and images/ with its server under each name that it asks for.
# Compiled as test_program_install does. After image.sh.
gateway_api_suite_install() {
    local flags=(-mod=mod -trimpath -buildvcs=false -gcflags='all=-N -l -dwarf=false' -ldflags '-s -w') name
    local go=(env CGO_ENABLED=0 "GOTOOLCHAIN=$GATEWAY_API_GO" go -C "$GATEWAY_API/module")
    gateway_api_install
    [ ! -e "$GATEWAY_API/built-$GATEWAY_API_VERSION" ] || return 0
    go_find
    step "building the conformance tests of the Gateway API"
    rm -rf "${GATEWAY_API:?}"/{module,images,root}
    install -Dm644 "$ROOT/test/gateway/go.mod" "$GATEWAY_API/module/go.mod"
    "${go[@]}" test -c -vet=off "${flags[@]}" -o ../conformance.test sigs.k8s.io/gateway-api/conformance
    "${go[@]}" build "${flags[@]}" -o ../root/ sigs.k8s.io/gateway-api-conformance-images/echo-basic
    mkdir "$GATEWAY_API/images"
    grep -rho '[^ ]*/echo-basic:v[0-9.]*' "$(gateway_api_source sigs.k8s.io/gateway-api/conformance)"/{base,tests} | sort -u |
        while read -r name; do
            IMAGE_USER=65532 IMAGE_ENTRYPOINT=/echo-basic image_pack "$GATEWAY_API/images/${name##*:}.tar" "$name" "$GATEWAY_API/root"
        done
    touch "$GATEWAY_API/built-$GATEWAY_API_VERSION"
}
