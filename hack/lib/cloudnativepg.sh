# CloudNativePG, out of its Go module, for a long test. Sourced after replacements.sh, not run.
#
#   build/images/replacements/cloudnativepg.tar             katena.local/cloudnativepg:1
#   build/images/replacements/cloudnativepg-postgres.tar    katena.local/cloudnativepg-postgres:15
#   build/tools/replacements/cloudnativepg.yaml             a link to the manifest of the release

CLOUDNATIVEPG=github.com/cloudnative-pg/cloudnative-pg@v1.31.0

# cloudnativepg_operator_image TAR: laid out as the module's Dockerfile has it.
cloudnativepg_operator_image() {
    local rootfs
    [ ! -e "$1" ] || return 0
    step "building CloudNativePG"
    rootfs=$(mktemp -d)
    CGO_ENABLED=0 GOTOOLCHAIN=auto go -C "$TOOLS/replacements/cloudnative-pg" build -trimpath -buildvcs=false \
        -gcflags='all=-N -l -dwarf=false' -ldflags '-s -w' -o "$rootfs/operator/manager_$ARCH" ./cmd/manager ||
        die "CloudNativePG could not be built"
    ln -s "operator/manager_$ARCH" "$rootfs/manager"
    chmod -R a+rX "$rootfs"
    image_pack "$1.new" katena.local/cloudnativepg:1 "$rootfs"
    mv "$1.new" "$1"
    rm -rf "$rootfs"
}

# cloudnativepg_postgres_image TAR: the operator reads the major version from the tag, and runs it as user 26.
cloudnativepg_postgres_image() {
    local rootfs programs=(/usr/lib/postgresql/15/{bin/*,lib/{plpgsql,dict_snowball,libpqwalreceiver}.so})
    [ ! -e "$1" ] || return 0
    rootfs=$(mktemp -d)
    image_rootfs_busybox "$rootfs"
    ldd "${programs[@]}" | grep -o '/[^ ]*\.so[^ :]*' | sort -u | xargs cp -L --parents -t "$rootfs"
    cp -rL --parents -t "$rootfs" "${programs[@]}" /etc/os-release /usr/share/zoneinfo/{,Etc/}UTC \
        /usr/share/postgresql/15/{*.*,extension/plpgsql*,timezonesets,tsearch_data/*.stop}
    ln -s /usr/lib/postgresql/15/bin/* "$rootfs/bin/"
    echo postgres:x:26:26::/var/lib/postgresql:/bin/sh >>"$rootfs/etc/passwd"
    chmod -R a+rX "$rootfs"
    image_pack "$1.new" katena.local/cloudnativepg-postgres:15 "$rootfs"
    mv "$1.new" "$1"
    rm -rf "$rootfs"
}

cloudnativepg_install() {
    local images=$BUILD/images/replacements
    install_packages postgresql-15 tzdata python3-psycopg2
    go_find
    replacement_link $CLOUDNATIVEPG
    ln -sfn "cloudnative-pg/releases/cnpg-${CLOUDNATIVEPG#*@v}.yaml" "$TOOLS/replacements/cloudnativepg.yaml"
    mkdir -p "$images"
    cloudnativepg_postgres_image "$images/cloudnativepg-postgres.tar"
    cloudnativepg_operator_image "$images/cloudnativepg.tar"
}
