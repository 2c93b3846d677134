# A file system of a test run's own. Sourced, not run.
#
# A node judges its disk by the share that is free: below 15 % it deletes images, below 10 % it raises an alert, and below
# 6 % it empties the trash and refuses copies. So tests in the host's /tmp would depend on what else the host stores.

# own_tmp ARGUMENT...: starts the calling script again, in a mount namespace whose /tmp is an empty ext4 in a sparse file.
# The file has no name, so its space is free again however the run ends. Only root can do that.
own_tmp() {
    [ "$(id -u)" = 0 ] || return 0
    case ${OWN_TMP:-} in
    '') OWN_TMP=wanted exec unshare --mount "$0" "$@" ;;
    wanted) OWN_TMP=mounted && replace_tmp ;;
    esac
}

replace_tmp() {
    local image mounted path
    install_packages e2fsprogs
    image=$(mktemp -p /var/tmp) mounted=$(mktemp -d -p /var/tmp)
    truncate --size 100G "$image"
    # No test cuts the host's power, so fsync need not reach the host's disk.
    if mkfs.ext4 -q -N 2000000 -J size=64 "$image" && mount -o loop,discard,nobarrier,noinit_itable "$image" "$mounted"; then
        chmod 1777 "$mounted"
        # The checkout, and what the environment names, stay where they are.
        while read -r path; do
            [[ $path = /tmp/?* && -e $path && ! -e $mounted${path#/tmp} ]] || continue
            if [ -d "$path" ]; then mkdir -p "$mounted${path#/tmp}"; else install -D /dev/null "$mounted${path#/tmp}"; fi
            mount --rbind "$path" "$mounted${path#/tmp}"
        done < <({ echo "$ROOT" && env | cut -d= -f2-; } | sort -u)
        mount --move "$mounted" /tmp
    else
        step "the tests use the host's /tmp, of which a sixth has to be free"
    fi
    rm "$image"
    rmdir "$mounted"
}
