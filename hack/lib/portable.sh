# The portable archive and the OCI image of ./hack/package (docs/install/portable.md). Sourced, not run.

# Debian's packages, each unpacked in a directory of its name. They are kept for the next build.
PORTABLE_PACKAGES=${XDG_CACHE_HOME:-$HOME/.cache}/katena/portable/$(debian_suite)-$ARCH

# DIRECTORY of the archive, PACKAGE, and the names of its commands. NAME=FILE is a link to that file of the package.
PORTABLE_COMMANDS=(
    "libexec/katena haproxy haproxy"
    "libexec/katena nftables nft"
    "libexec/katena iproute2 ip"
    "libexec/katena e2fsprogs mke2fs mkfs.ext2=mke2fs mkfs.ext3=mke2fs mkfs.ext4=mke2fs resize2fs"
    "libexec/katena btrfs-progs mkfs.btrfs"
    "libexec/katena mount mount"
    "libexec/katena util-linux flock unshare wipefs"
    "libexec/katena coreutils rm"
    "libexec/katena tar tar" # CRIU runs these two
    "libexec/katena gzip gzip"
    "libexec/fallback iptables xtables-nft-multi xtables-legacy-multi
        $(echo ip{,6}tables{,-save,-restore}=xtables-nft-multi ip{,6}tables-legacy{,-restore}=xtables-legacy-multi)"
    "libexec busybox-static busybox" # for the installer, the image and the runtime's scripts
    "libexec tini tini"
)
PORTABLE_DATA_PACKAGES=(base-files ca-certificates tzdata)

# portable_library_packages NAME...: the packages from which this host has these libraries.
portable_library_packages() {
    local triplet
    triplet=$("${CROSS}gcc" -print-multiarch)
    dpkg-query --search "${@/#/*/lib/$triplet/}" | sed -n '/^diversion/!s/:.*//p' | sort -u
}

# portable_fetch PACKAGE...: brings $PORTABLE_PACKAGES up to date with these and all that they depend on.
portable_fetch() {
    local apt=(apt-get "${APT_FOR_ARCH[@]}" install -qq --no-install-recommends -o Dir::State::status=/dev/null
        -o Dir::Cache="$PORTABLE_PACKAGES.apt" -o Dir::Cache::archives="$PWD/debs" -o APT::Sandbox::User="$(id -un)") wanted deb package
    mkdir -p debs/partial "$PORTABLE_PACKAGES.apt"
    wanted=$("${apt[@]}" --print-uris "$@" | cut -d' ' -f2 | sort)
    [ "$wanted" != "$(cat "$PORTABLE_PACKAGES/list" 2>/dev/null)" ] || return 0
    step "fetching the Debian packages of the portable archive"
    "${apt[@]}" --download-only "$@" || { apt-get update -qq && "${apt[@]}" --download-only "$@"; }
    rm -rf "$PORTABLE_PACKAGES"
    for deb in debs/*.deb; do
        package=${deb#debs/}
        mkdir -p "$PORTABLE_PACKAGES/${package%%_*}"
        dpkg-deb --raw-extract "$deb" "$PORTABLE_PACKAGES/${package%%_*}"
    done
    (cd debs && printf '%s\n' *.deb) | sort >"$PORTABLE_PACKAGES/list"
}

# portable_commands TREE DIRECTORY PACKAGE NAME...
portable_commands() {
    local name file
    for name in "${@:4}"; do
        case $name in
        *=*) ln -s "${name#*=}" "$1/$2/${name%=*}" ;;
        *)
            file=$(find "$PORTABLE_PACKAGES/$3" -name "$name" -type f -path '*bin/*' -print -quit)
            install -D "${file:?$3 has no $name}" "$1/$2/$name"
            ;;
        esac
    done
}

portable_data() {
    local share=$1/share/katena tool
    cp -r "$PORTABLE_PACKAGES"/iptables/usr/lib/*/xtables "$1/lib/"
    cp -r "$PORTABLE_PACKAGES/tzdata/usr/share/zoneinfo" "$share/"
    rm -rf "$share"/zoneinfo/{localtime,posix,right}
    awk 1 "$PORTABLE_PACKAGES"/ca-certificates/usr/share/ca-certificates/mozilla/*.crt >"$share/ca-certificates.crt"
    sed -n '/^\[Unit/,$p' "$ROOT/deploy/katena.service" >"$share/katena.service"
    install -m644 -t "$share" "$ROOT"/deploy/portable/{katena.openrc,common.sh}
    install -Dm644 -t "$share" "$ROOT/deploy/middleware-crd.yaml"
    install -Dm644 -t "$share/monitoring" "$ROOT"/deploy/monitoring/*
    install -t "$1/libexec" "$ROOT"/deploy/portable/{uninstall,entrypoint}
    install -t "$1" "$ROOT/deploy/portable/install.sh"
    for tool in kubectl ctr; do install "$ROOT/deploy/portable/tool" "$1/bin/$tool"; done
}

# portable_copyright TREE PACKAGE...: the copyright file of each, and the source packages that it was built from.
portable_copyright() {
    local doc=$1/share/doc package owner
    cp -r "$PORTABLE_PACKAGES/base-files/usr/share/common-licenses" "$1/share/"
    cat "$ROOT"/deploy/{debian,portable}/copyright >"$doc/katena/copyright"
    for package in "${@:2}"; do
        owner=$(readlink "$PORTABLE_PACKAGES/$package/usr/share/doc/$package") || owner=$package
        install -Dm644 "$PORTABLE_PACKAGES/$owner/usr/share/doc/$owner/copyright" "$doc/$package/copyright"
        grep -E '^(Package|Source|Version|Architecture|(Static-)?Built-Using):' "$PORTABLE_PACKAGES/$package/DEBIAN/control"
        echo
    done >"$doc/packages"
}

# portable_complete TREE VERSION [NAME=VERSION...]: adds all else to a tree that has bin/katena and
# libexec/katena/{criu,helm,kubectl}. The further arguments are those of spdx.py.
portable_complete() {
    local tree=$1 packages=("${PORTABLE_DATA_PACKAGES[@]}") deferred libraries providers owners line words lock
    for line in "${PORTABLE_COMMANDS[@]}"; do
        read -r _ words _ <<<"$line"
        packages+=("$words")
    done
    runtime_install
    cp -r "${RUNTIME_TREES[@]/%//.}" "$tree/"
    chmod -R go+rX "$tree"
    deferred=$(run_built "$tree/bin/katena" libraries | awk '!seen[$1]++ { print $1 }')
    libraries=$(LC_ALL=C readelf --dynamic "$tree/bin/katena" "$tree"/libexec/katena/* | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p')
    # shellcheck disable=SC2086 # lists of names
    providers=$(portable_library_packages $deferred $libraries)
    mkdir -p "$tree/lib" "${PORTABLE_PACKAGES%/*}"
    exec {lock}>"$PORTABLE_PACKAGES.lock"
    flock "$lock"
    # shellcheck disable=SC2086
    portable_fetch "${packages[@]}" $providers
    for line in "${PORTABLE_COMMANDS[@]}"; do
        # shellcheck disable=SC2086
        portable_commands "$tree" $line
    done
    portable_data "$tree"
    # shellcheck disable=SC2086
    owners=$(python3 -B "$ROOT/hack/lib/relocate.py" "$tree" "$PORTABLE_PACKAGES" $deferred)
    # shellcheck disable=SC2046,SC2086
    portable_copyright "$tree" $(printf '%s\n' "${packages[@]}" $owners | sort -u)
    exec {lock}>&-
    python3 -B "$ROOT/hack/lib/spdx.py" "$@" >"$tree/share/doc/katena.spdx.json"
    # The installer takes two archives with the same line for the same.
    line=$(cd "$tree" && find . -type f -print0 | LC_ALL=C sort -z | xargs -0 cksum | cksum)
    echo "$2-${line%% *}" >"$tree/release"
}

# portable_tar ARGUMENT...: a reproducible archive, on the standard output.
portable_tar() {
    tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$SOURCE_DATE_EPOCH" -c "$@"
}

# portable_image_root DIR TREE: the root file system of the image, with hard links to the files of the tree.
portable_image_root() {
    local root=$1 applet
    mkdir -p "$root"/{bin,dev,etc,opt,proc,root,run,sys,tmp,var/{lib/katena,log}}
    chmod 1777 "$root/tmp"
    ln -s ../run "$root/var/run"
    cp -al "$2" "$root/opt/katena"
    rm "$root"/opt/katena/{install.sh,libexec/uninstall}
    for applet in $(run_built "$2/libexec/busybox" --list); do ln -s ../opt/katena/libexec/busybox "$root/bin/$applet"; done
    ln -s ../opt/katena/bin/{katena,kubectl,ctr} "$root/bin/"
    echo root:x:0:0:root:/root:/bin/sh >"$root/etc/passwd"
    echo root:x:0: >"$root/etc/group"
    printf '127.0.0.1 localhost\n::1 localhost\n' >"$root/etc/hosts"
    printf 'ID=katena\nPRETTY_NAME="katena container image"\n' >"$root/etc/os-release"
}

# portable_blob FILE MEDIA-TYPE: moves it into ./image, and prints the members of its descriptor.
portable_blob() {
    local digest
    digest=$(openssl dgst -sha256 -r "$1" | cut -d' ' -f1)
    printf '"mediaType":"application/vnd.oci.image.%s","digest":"sha256:%s","size":%s' "$2" "$digest" "$(stat -c %s "$1")"
    mv "$1" "image/blobs/sha256/$digest"
}

# portable_image TREE VERSION: an OCI image layout on the standard output. Older Dockers read its manifest.json.
portable_image() {
    local tag=${2%%+*} layer config manifest
    local name=katena.local/katena:$tag
    digest_of() { grep -o '[0-9a-f]\{64\}' <<<"$1"; }
    mkdir -p image/blobs/sha256
    portable_image_root image-root "$1"
    portable_tar -C image-root . >layer
    layer=$(portable_blob layer layer.v1.tar)
    cat >config <<JSON
{"architecture":"$ARCH","os":"linux","created":"$(date -u -d "@$SOURCE_DATE_EPOCH" +%FT%TZ)",
 "config":{"Entrypoint":["/opt/katena/libexec/entrypoint"],"Cmd":["server"],"StopSignal":"SIGPWR",
  "Env":["PATH=/bin","KATENA_PROTECT_KERNEL_DEFAULTS=true"],
  "Volumes":{"/var/lib/katena":{}},"ExposedPorts":{"6443/tcp":{}},"Labels":{"org.opencontainers.image.version":"$2"}},
 "rootfs":{"type":"layers","diff_ids":["sha256:$(digest_of "$layer")"]}}
JSON
    config=$(portable_blob config config.v1+json)
    printf '{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":{%s},"layers":[{%s}]}' \
        "$config" "$layer" >manifest
    manifest=$(portable_blob manifest manifest.v1+json)
    cat >image/index.json <<JSON
{"schemaVersion":2,"manifests":[{$manifest,"platform":{"architecture":"$ARCH","os":"linux"},
 "annotations":{"io.containerd.image.name":"$name","org.opencontainers.image.ref.name":"$tag"}}]}
JSON
    printf '[{"Config":"blobs/sha256/%s","RepoTags":["%s"],"Layers":["blobs/sha256/%s"]}]\n' \
        "$(digest_of "$config")" "$name" "$(digest_of "$layer")" >image/manifest.json
    echo '{"imageLayoutVersion":"1.0.0"}' >image/oci-layout
    portable_tar -C image oci-layout index.json manifest.json blobs
}

# portable_for_tests portable|image: prints the path of that archive of build/katena, which is made if it is out of date.
# The first time needs the network, which end-to-end tests do not have.
portable_for_tests() {
    local directory=$ROOT/build/portable/$1 criu=$CRIU_CACHE/criu
    [ -x "$criu" ] || criu=/bin/true
    if [ ! -d "$directory" ] || [ -z "$(find "$directory" -name '*.tar')" ] ||
        [ -n "$(find "$ROOT"/{build/katena,deploy,hack/package,hack/lib} -newer "$directory"/*.tar -print -quit)" ]; then
        rm -rf "$directory"
        "$ROOT/hack/package" "--$1" --uncompressed --output "$directory" --katena "$ROOT/build/katena" \
            --kubectl "$TOOLS/kubectl-1.35" --helm /bin/true --criu "$criu" >&2 || return 1
    fi
    echo "$directory"/*.tar
}
