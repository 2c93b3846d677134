# shellcheck shell=sh disable=SC2034,SC2154 # the scripts that source this file set and use the variables
# What install.sh and the uninstaller share. $tree is the unpacked archive, or the installation.
#
# The installation:
#
#   /opt/katena/releases/ID            a copy of the archive
#   /opt/katena/current                a link to it; replacing the link upgrades everything at once
#   /opt/katena/{lib,libexec,share}    links into current
#   /opt/katena/bin/katena             a hard link, since a reload executes the path in /proc/self/exe
#   /opt/katena/services/NAME          what was installed for a service, and its arguments, as shell code

PREFIX=/opt/katena

# The host needs no commands but the shell. The command `busybox` is that of the archive.
busybox() { "$tree/libexec/busybox" "$@"; }
for applet in cat chmod cmp cp env grep id ln ls mkdir mv readlink rm rmdir sed sleep sync tr xargs; do
    eval "$applet() { busybox $applet \"\$@\"; }"
done

say() {
    printf '%s\n' "$*" >&2
}

die() {
    say "error: $*"
    exit 1
}

has() {
    command -v "$1" >/dev/null 2>&1
}

# load_environment FILE: exports the variables of a service.
load_environment() {
    set -a
    # shellcheck disable=SC1090
    [ ! -e "$1" ] || . "$1"
    set +a
}

# False in a chroot in which an image of a host is prepared.
init_is_running() {
    case $init in
    systemd) [ -d /run/systemd/system ] ;;
    openrc) [ -e /run/openrc/softlevel ] ;;
    *) false ;;
    esac
}

# service_do start|stop|restart|reload
service_do() {
    case $init in
    systemd) systemctl "$1" "$name.service" ;;
    openrc) rc-service "$name" "$1" ;;
    esac
}

service_is_active() {
    case $init in
    systemd) systemctl --quiet is-active "$name.service" ;;
    openrc) rc-service "$name" status >/dev/null 2>&1 ;;
    esac
}
