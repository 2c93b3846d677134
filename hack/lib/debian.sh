# Releases of Debian beside the host's: roots to build in and for virtual machines. Each is made once for a
# machine, out of the archive that the host takes its packages from. Sourced, not run.

DEBIAN_CACHE=${XDG_CACHE_HOME:-$HOME/.cache}/katena/debian
# All that a virtual machine has beyond apt. The power button takes logind, and that takes D-Bus.
DEBIAN_BARE_PACKAGES=(systemd-sysv udev dbus kmod tiny-initramfs)
DEBIAN_KERNEL=linux-image-cloud-amd64
DEBIAN_ROOT_ARCH=$(dpkg --print-architecture)
DEBIAN_EMULATED_CPU=cortex-a72 # QEMU's default has pointer authentication, which makes Debian 13 many times slower

# debian_suite: prints the name of the host's release.
debian_suite() {
    sed -n 's/^VERSION_CODENAME=//p' /etc/os-release
}

# debian_download SUITE DIR PACKAGE...: into DIR/archives, with their dependencies. apt's lists of that suite stay below DIR.
debian_download() {
    local dir=$2 archive options
    archive=$(debian_archive) || return 1
    mkdir -p "$dir"/{lists/partial,archives/partial,none}
    touch "$dir/status"
    echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive $1 main" >"$dir/sources.list"
    options=(-qq -o "Dir::Etc::SourceList=$dir/sources.list" -o "Dir::Etc::SourceParts=$dir/none"
        -o "Dir::State::Lists=$dir/lists" -o "Dir::State::status=$dir/status" -o "Dir::Cache=$dir")
    apt-get "${options[@]}" update && apt-get "${options[@]}" install -y --download-only --no-install-recommends "${@:3}"
}

# debian_bootstrap SUITE[-ARCH] DIR PACKAGE...: for DEBIAN_ROOT_ARCH. It takes packages of ARCH, too.
debian_bootstrap() {
    local archive suite=${1%-*} architectures=$DEBIAN_ROOT_ARCH
    [ "$suite" = "$1" ] || architectures+=,${1#*-}
    install_packages mmdebstrap debian-archive-keyring
    archive=$(debian_archive) || die "apt knows no archive of Debian"
    step "making a root of Debian $1"
    rm -rf --one-file-system "$2"
    mkdir -p "${2%/*}"
    # Its mounts end with it, also when it is killed.
    unshare --mount mmdebstrap --variant=apt --architectures="$architectures" --include="${*:3}" \
        "$suite" "$2" "deb $archive $suite main" >"$2.log" 2>&1 ||
        { tail -20 "$2.log" >&2; die "Debian $1 could not be had"; }
}

# debian_box SUITE KIND PACKAGE...: makes $DEBIAN_CACHE/SUITE-KIND, which has these and what it takes to boot.
debian_box() {
    local root=$DEBIAN_CACHE/$1-$2
    [ ! -e "$root.made" ] || [ "$(<"$root.made")" != "${*:3}" ] || return 0
    debian_bootstrap "$1" "$root" "${DEBIAN_BARE_PACKAGES[@]}" "$DEBIAN_KERNEL" "${@:3}"
    echo box >"$root/etc/hostname"
    rm -f "$root/etc/resolv.conf" # systemd-resolved makes it a link
    : >"$root/etc/resolv.conf"
    echo "${*:3}" >"$root.made"
}

# debian_board SUITE KERNEL: makes $DEBIAN_CACHE/SUITE-board, which is such a root for arm64 with that kernel package.
# From then on, the host runs programs for arm64 by QEMU.
debian_board() {
    local DEBIAN_ROOT_ARCH=arm64 DEBIAN_KERNEL=$2 formats=/proc/sys/fs/binfmt_misc
    install_packages qemu-user-static arch-test
    [ -e $formats/register ] || mount -t binfmt_misc none $formats
    [ -e $formats/qemu-aarch64 ] || grep '^:' /usr/lib/binfmt.d/qemu-aarch64.conf >$formats/register
    QEMU_CPU=$DEBIAN_EMULATED_CPU debian_box "$1" board
}

# debian_enter ROOT FROM TO COMMAND...: runs it in ROOT, where the host's directory FROM is TO, and the current one.
debian_enter() {
    mkdir -p "$1$3"
    # shellcheck disable=SC2016 # of the inner shell
    unshare --mount --pid --fork --kill-child sh -ec '
        root=$1 to=$3
        mount --rbind "$2" "$root$to"
        mount --rbind /dev "$root/dev"
        mount -t proc proc "$root/proc"
        shift 3
        exec chroot "$root" env -i -C "$to" HOME=/root PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive "$@"' \
        - "${@:1:3}" "QEMU_CPU=$DEBIAN_EMULATED_CPU" "${@:4}"
}

# debian_run SUITE[-ARCH] COMMAND...: in that release, at the top of this checkout. Its build/ is build/SUITE[-ARCH] of
# the host. With ARCH, what is built there is for that architecture.
debian_run() {
    local -A triplets=([amd64]=x86_64-linux-gnu [arm64]=aarch64-linux-gnu)
    local root=$DEBIAN_CACHE/$1-build packages=(ccache mount) settings=() triplet
    local cas=${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}
    if [[ $1 == *-* ]]; then
        triplet=${triplets[${1#*-}]}
        packages+=("crossbuild-essential-${1#*-}" qemu-user)
        settings=("DEB_HOST_ARCH=${1#*-}" "CROSS_COMPILE=$triplet-" "CC=$triplet-gcc" "CXX=$triplet-g++"
            "PKG_CONFIG_LIBDIR=/usr/lib/$triplet/pkgconfig:/usr/share/pkgconfig")
    fi
    if [ ! -e "$root.made" ]; then
        debian_bootstrap "$1" "$root" "${packages[@]}"
        touch "$root.made"
    fi
    mkdir -p "$BUILD/$1"
    cp /etc/resolv.conf /etc/hosts "$root/etc/"
    # Go fetches modules there as it does on the host.
    [ ! -e "$cas" ] || { cp "$cas" "$root/etc/host-cas.crt" && settings+=(SSL_CERT_FILE=/etc/host-cas.crt); }
    settings+=(${GOPROXY:+"GOPROXY=$GOPROXY"})
    # shellcheck disable=SC2016 # of the inner shell
    debian_enter "$root" "$ROOT" /katena "${settings[@]}" sh -ec 'mount --bind "build/$0" build; exec "$@"' "$@"
}
