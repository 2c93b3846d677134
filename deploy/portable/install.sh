#!/bin/sh
# Installs or upgrades katena from the portable archive that this script is in, and starts it as a service.
#
#   [VARIABLE=VALUE...] ./install.sh [server|agent] [OPTION...]
#
# The variables are those of k3s' installer. share/doc/katena/docs/install/portable.md describes them.

# shellcheck disable=SC2030,SC2031 # as_service sets variables for its command alone
set -eu
umask 022
PATH=$PATH:/usr/sbin:/sbin
NEWLINE='
'
READY_TIMEOUT_S=300
SERVICE_VARIABLES='K3S_[A-Z0-9_]*|KATENA_[A-Z0-9_]*|(HTTPS?|NO)_PROXY|(https?|no)_proxy'

case $0 in */*) tree=${0%/*} ;; *) tree=. ;; esac
if [ ! -e "$tree/share/katena/common.sh" ]; then
    echo "error: install.sh downloads nothing. Unpack katena's portable archive, and run the install.sh in it." >&2
    exit 1
fi
tree=$(cd "$tree" && pwd)
if ! "$tree/libexec/busybox" true 2>/dev/null; then
    echo "error: the archive's binaries do not run: it is for another architecture, or $tree is mounted with noexec" >&2
    exit 1
fi
# shellcheck source=deploy/portable/common.sh
. "$tree/share/katena/common.sh"
release=$(cat "$tree/release")

# ---- what is asked for; nothing is changed yet ----

variable_names() {
    env | sed -En "s/^($1)=.*/\\1/p"
}

# check_choice VARIABLE VALUE CHOICE...
check_choice() {
    variable=$1 value=$2
    shift 2
    case " $* " in *" $value "*) ;; *) die "$variable takes one of: $*" ;; esac
}

check_variables() {
    for variable in $(variable_names 'CONTAINERD_((HTTPS?|NO)_PROXY|LOG_LEVEL)'); do
        die "$variable is not supported: containerd has no variables of its own. It uses katena's HTTP_PROXY, HTTPS_PROXY and NO_PROXY."
    done
    for variable in $(variable_names 'INSTALL_K3S_[A-Z0-9_]*'); do
        eval "value=\$$variable"
        [ -n "$value" ] || continue
        case ${variable#INSTALL_K3S_} in
        EXEC) ;;
        SKIP_DOWNLOAD | SKIP_SELINUX_RPM | SELINUX_WARN) ;; # nothing is downloaded, and there is no SELinux policy to install
        SKIP_START | SKIP_ENABLE | FORCE_RESTART | BIN_DIR_READ_ONLY) check_choice "$variable" "$value" true false ;;
        SYMLINK) check_choice "$variable" "$value" skip force ;;
        BIN_DIR | SYSTEMD_DIR)
            case $value in [!/]* | *[!A-Za-z0-9_./+-]*) die "$variable takes an absolute path of letters, digits and _./+-" ;; esac
            case $value/ in "$PREFIX"/*) die "$variable cannot be in $PREFIX, which upgrades replace" ;; esac
            ;;
        NAME) case $value in *[!A-Za-z0-9_-]*) die "$variable takes letters, digits, _ and -" ;; esac ;;
        TYPE) case $value in simple | exec) ;; *) die "$variable takes simple or exec: katena does not notify systemd" ;; esac ;;
        VERSION | COMMIT | PR | CHANNEL | CHANNEL_URL | ARTIFACT_URL | MIRROR)
            [ "$variable=${value#v}" = "INSTALL_K3S_VERSION=${release%%+*}" ] ||
                die "$variable selects a download, but install.sh installs the archive that it is in: katena ${release%%+*}. Unset it."
            ;;
        *) die "$variable is unknown. Unset it." ;;
        esac
    done
}

# Sets the variables that are stored in $record. Those of an earlier installation are the defaults.
choose_places() {
    bin_dir=/usr/local/bin systemd_dir=/etc/systemd/system type=simple symlink='' read_only=false arguments=$role
    if [ -d /opt/bin ] && [ ! -w $bin_dir ]; then bin_dir=/opt/bin; fi
    # shellcheck disable=SC1090
    [ ! -e "$record" ] || . "$record"
    [ ! -e "$record" ] || [ "${INSTALL_K3S_BIN_DIR:-$bin_dir} ${INSTALL_K3S_SYSTEMD_DIR:-$systemd_dir}" = "$bin_dir $systemd_dir" ] ||
        die "$name is installed in $bin_dir and $systemd_dir, which an upgrade cannot change"
    bin_dir=${INSTALL_K3S_BIN_DIR:-$bin_dir} systemd_dir=${INSTALL_K3S_SYSTEMD_DIR:-$systemd_dir} type=${INSTALL_K3S_TYPE:-$type}
    symlink=${INSTALL_K3S_SYMLINK:-$symlink} read_only=${INSTALL_K3S_BIN_DIR_READ_ONLY:-$read_only}
    if [ ! -d /run/systemd/system ] && [ -x /sbin/openrc-run ]; then
        init=openrc service_file=/etc/init.d/$name environment_file=/etc/katena/$name.env
    elif has systemctl; then
        init=systemd service_file=$systemd_dir/$name.service environment_file=$systemd_dir/$name.service.env
    elif [ "${INSTALL_K3S_SKIP_ENABLE:-}" = true ]; then
        init=none service_file='' environment_file=/etc/katena/$name.env
    else
        die "this host has neither systemd nor OpenRC. To install the files without a service, set INSTALL_K3S_SKIP_ENABLE=true."
    fi
}

# Sets $given, one argument in each line, from INSTALL_K3S_EXEC and the script's own, and $role. As in k3s, K3S_URL implies an agent.
choose_arguments() {
    given=$(printf %s "${INSTALL_K3S_EXEC:-}" | xargs -r "$tree/libexec/busybox" printf '%s\n') ||
        die "the quotes in INSTALL_K3S_EXEC do not match"
    for argument; do
        case $argument in '' | *"$NEWLINE"*) die "an argument is empty or has several lines; write --OPTION= for an empty value" ;; esac
        given=${given:+$given$NEWLINE}$argument
    done
    case ${given%%"$NEWLINE"*} in
    server | agent) role=${given%%"$NEWLINE"*} ;;
    '' | -*)
        role=server
        [ -z "${K3S_URL:-}" ] || role=agent
        # An upgrade keeps the role.
        installed=$PREFIX/services/katena${INSTALL_K3S_NAME:+-$INSTALL_K3S_NAME}
        [ -e "$installed" ] || [ -n "${INSTALL_K3S_NAME:-}" ] || installed=$installed-agent
        [ ! -e "$installed" ] || role=$(sed -n "s/^arguments='\([a-z]*\).*/\1/p" "$installed")
        [ -z "$given" ] || given=$role$NEWLINE$given
        ;;
    *) die "'${given%%"$NEWLINE"*}' cannot run as a service: the first argument is 'server', 'agent' or an option" ;;
    esac
}

# with_arguments COMMAND...: runs it with $arguments behind its own.
with_arguments() (
    set -f
    IFS=$NEWLINE
    # shellcheck disable=SC2086
    set -- "$@" $arguments
    unset IFS
    "$@"
)

# option_value NAME LETTER ARGUMENT...: prints the last value of that option.
option_value() {
    long=$1 short=$2 found=''
    for argument; do
        case ${previous:-} in "--$long" | "-$short") found=$argument ;; esac
        case $argument in "--$long="* | "-$short="*) found=${argument#*=} ;; esac
        previous=$argument
    done
    printf %s "$found"
}

# Prints the service's variables: the earlier ones, and those that are set. One that is set to nothing is removed.
# systemd and the shell both read this format.
environment_text() {
    names=$(variable_names "$SERVICE_VARIABLES")
    [ ! -e "$environment_file" ] || grep -Ev "^($(printf %s "$names" | tr '\n' '|'))=" "$environment_file" || true
    for variable in $names; do
        eval "value=\$$variable"
        case $value in *"$NEWLINE"*) die "$variable has several lines" ;; esac
        [ -z "$value" ] || printf '%s="%s"\n' "$variable" "$(printf %s "$value" | sed 's/["\\$`]/\\&/g')"
    done
}

# as_service COMMAND...: runs it with the directory and the variables of the service, and the paths that its arguments name.
as_service() (
    cd /
    unset KUBECONFIG
    set -a
    eval "$environment"
    KATENA_DATA_DIR=${data_dir:-${KATENA_DATA_DIR:-${K3S_DATA_DIR:-}}}
    [ -z "$config" ] || KATENA_CONFIG=$config
    "$@"
)

# The new binary checks the configuration as it does before a reload. Its libraries are not installed yet.
try_new_binary() {
    shift
    [ "$role" = server ] || set -- --agent "$@"
    "$tree/lib/ld.so" --library-path "$tree/lib" "$tree/bin/katena" takes-port "$@"
}

check_host() {
    [ "$tree" != $PREFIX ] || die "the archive is unpacked in $PREFIX, where it is to be installed. Move it elsewhere."
    [ ! -e /var/lib/dpkg/info/katena.postinst ] || die "katena's Debian package is installed. Upgrade that, or remove it first."
    # A node that began without these settings might create a cluster instead of joining one.
    if [ -e /etc/rancher/k3s/config.yaml ] && [ ! -e /etc/katena/config.yaml ] && [ ! -e "$record" ] &&
        [ -z "$config${K3S_CONFIG_FILE:-}${KATENA_CONFIG:-}" ]; then
        die "katena does not read /etc/rancher/k3s/config.yaml by itself. To use it, copy it to /etc/katena/config.yaml or name it" \
            "in K3S_CONFIG_FILE. To go without it, create an empty /etc/katena/config.yaml."
    fi
    as_service with_arguments try_new_binary || die "katena would not start, so nothing was changed"
}

# ---- files ----

# write FILE MODE TEXT: replaces the file at once. Sets $changed if it was different.
write() {
    [ ! -e "$1" ] || [ "$(cat "$1")" != "$3" ] || return 0
    mkdir -p "${1%/*}"
    (umask 077 && printf '%s\n' "$3" >"$1.new")
    chmod "$2" "$1.new"
    sync "$1.new"
    mv -fT "$1.new" "$1"
    changed=1
}

# link TARGET PATH
link() {
    ln -sfn "$1" "$2.new"
    mv -fT "$2.new" "$2"
}

copy_release() {
    [ ! -d "$PREFIX/releases/$release" ] || return 0
    mkdir -p $PREFIX/bin $PREFIX/releases
    rm -rf $PREFIX/releases/new
    if ! cp -RP "$tree" $PREFIX/releases/new; then
        rm -rf $PREFIX/releases/new
        die "cannot copy the archive to $PREFIX; what was installed is unchanged"
    fi
    chmod -R go+rX,go-w $PREFIX/releases/new
    sync -f $PREFIX/releases/new
    mv -T $PREFIX/releases/new "$PREFIX/releases/$release"
}

# Running processes keep the files that they have open, and find the new ones under the same paths.
switch_release() {
    link "releases/$release" $PREFIX/current
    for directory in lib libexec share; do link current/$directory $PREFIX/$directory; done
    for tool in kubectl ctr; do link ../current/bin/$tool $PREFIX/bin/$tool; done
    ln -f $PREFIX/current/bin/katena $PREFIX/bin/katena.new
    mv -fT $PREFIX/bin/katena.new $PREFIX/bin/katena
    rm -f $PREFIX/bin/katena.new # rename leaves it if both are the same file
    sync -f $PREFIX/bin
    tree=$PREFIX/releases/$release
    for old in "$PREFIX"/releases/*; do [ "$old" = "$tree" ] || rm -rf "$old"; done
    if has restorecon; then restorecon -R $PREFIX/ || true; fi
}

# Quotes each line of its input for the shell.
quote_lines() {
    sed "s/'/'\\\\''/g; s/.*/'&'/"
}

# quote TEXT: as one word of the shell.
quote() {
    printf "'%s'" "$(printf '%s\n' "$1" | sed "s/'/'\\\\''/g")"
}

record_text() {
    for variable in init bin_dir systemd_dir service_file environment_file type symlink read_only arguments; do
        eval "printf '%s=%s\n' $variable \"\$(quote \"\$$variable\")\""
    done
}

install_commands() {
    commands=$bin_dir
    [ "$read_only" = false ] || commands=$PREFIX/bin
    write "$commands/$name-uninstall.sh" 755 "#!/bin/sh${NEWLINE}exec $PREFIX/libexec/uninstall $name \"\$@\""
    write "$commands/$name-killall.sh" 755 "#!/bin/sh${NEWLINE}exec $PREFIX/libexec/uninstall $name --stop-only"
    [ "$read_only" = false ] || return 0
    link $PREFIX/bin/katena "$bin_dir/katena"
    for tool in kubectl ctr; do
        if [ "$symlink" = force ] || { [ -z "$symlink" ] && [ ! -e "$bin_dir/$tool" ] && ! has $tool; }; then
            link $PREFIX/bin/$tool "$bin_dir/$tool"
        fi
    done
}

systemd_unit() {
    words=$(printf '%s\n' "$arguments" | sed 's/["\\]/\\&/g; s/[%$]/&&/g; s/.*/ "&"/' | tr -d '\n')
    echo "# install.sh writes this file anew each time. Change it with: systemctl edit $name"
    while IFS= read -r line; do
        case $line in
        ExecStart=*) printf '%s\n' "Type=$type" "EnvironmentFile=-$environment_file" "ExecStart=$PREFIX/bin/katena$words" ;;
        ExecReload=*) echo "ExecReload=$PREFIX/libexec/busybox ${line#*/bin/}" ;;
        RequiresMountsFor=*) printf '%s\n' "$line $PREFIX$(as_service other_data_dir)" ;;
        *) printf '%s\n' "$line" ;;
        esac
    done <"$tree/share/katena/katena.service"
}

other_data_dir() {
    case $KATENA_DATA_DIR in /*) printf ' "%s"' "$(printf %s "$KATENA_DATA_DIR" | sed 's/["\\]/\\&/g; s/%/%%/g')" ;; esac
}

openrc_script() {
    while IFS= read -r line; do
        case $line in
        command_args=*) printf 'command_args=%s\n' "$(quote "$(printf '%s\n' "$arguments" | quote_lines | tr '\n' ' ')")" ;;
        *) printf '%s\n' "$line" ;;
        esac
    done <"$tree/share/katena/katena.openrc"
}

install_service() {
    # containerd copies this file for each pod.
    [ -e /etc/hosts ] || write /etc/hosts 644 "127.0.0.1 localhost$NEWLINE::1 localhost"
    mkdir -p /etc/katena/config.yaml.d
    if [ $init = openrc ] && [ -d /etc/logrotate.d ]; then
        write "/etc/logrotate.d/$name" 644 "$(printf '%s\n' "/var/log/$name.log {" missingok notifempty copytruncate "}")"
    fi
    changed=''
    write "$environment_file" 600 "$environment"
    case $init in
    systemd) write "$service_file" 644 "$(systemd_unit)" ;;
    openrc) write "$service_file" 755 "$(openrc_script)" ;;
    esac
    # A reload would keep the old arguments and variables. With INSTALL_K3S_SKIP_START, it is a later run that has to know.
    if [ -n "$changed" ] && init_is_running && service_is_active; then : >"/run/$name.restart"; fi
}

# ---- the service ----

enable_service() {
    case $init in
    systemd) systemctl --quiet enable "$service_file" ;;
    openrc) rc-update --quiet add "$name" default ;;
    esac
}

start_service() {
    if ! service_is_active; then
        action=start
    elif [ -e "/run/$name.restart" ] || [ "${INSTALL_K3S_FORCE_RESTART:-}" = true ]; then
        action=restart
    else
        action=reload
    fi
    [ $init = systemd ] && log="journalctl -u $name" || log=/var/log/$name.log
    say "${action}ing the service $name"
    # A service that is waiting for its next attempt is not active, and would ignore a start.
    service_do "$([ $action = reload ] && echo reload || echo restart)" || die "the $action failed; see $log"
    rm -f "/run/$name.restart"
}

is_ready() {
    $PREFIX/bin/katena agent status || { [ "$role" = server ] && $PREFIX/bin/katena kubectl get --raw /readyz --request-timeout 5s; }
}

# As with k3s, the next line of a script can use the API.
await_service() {
    waited=0
    until as_service is_ready >/dev/null 2>&1; do
        if [ $((waited += 1)) -gt $READY_TIMEOUT_S ] || { [ $init = systemd ] && systemctl --quiet is-failed "$name.service"; }; then
            report_host
            die "katena is installed, but the node is not ready; see $log"
        fi
        sleep 1
    done
}

check_as_service() {
    shift
    [ "$role" = server ] || set -- --agent "$@"
    $PREFIX/bin/katena check "$@"
}

# Prints what the host lacks, such as a cgroup controller.
report_host() {
    as_service with_arguments check_as_service | grep -A1 '^FAILED' >&2 || true
}

case ${1:-} in -h | --help) sed -n '2,/^[^#]/s/^# \{0,1\}//p' "$0" && exit ;; esac
[ "$(id -u)" = 0 ] || die "install.sh needs root. Put the variables behind sudo: sudo K3S_TOKEN=... ./install.sh"
check_variables
choose_arguments "$@"
name=katena${INSTALL_K3S_NAME:+-$INSTALL_K3S_NAME}
[ "$name $role" != "katena agent" ] || name=katena-agent
case $name in katena) other=katena-agent ;; katena-agent) other=katena ;; *) other='' ;; esac
[ ! -f "$PREFIX/services/$other" ] || [ -n "${INSTALL_K3S_NAME:-}" ] || [ -e "$PREFIX/services/$name" ] ||
    die "this host has the service $other. To change its role, run $other-uninstall.sh first"
record=$PREFIX/services/$name
[ -e "$record" ] && first='' || first=1
choose_places
arguments=${given:-$arguments}
environment=$(environment_text)
data_dir=$(with_arguments option_value data-dir d)
config=$(with_arguments option_value config c)
check_host

copy_release
switch_release
write "$record" 600 "$(record_text)"
install_commands
install_service
say "katena ${release%-*} is installed in $PREFIX; $commands/$name-uninstall.sh removes it"
if [ $init = systemd ] && init_is_running; then systemctl daemon-reload; fi
[ "${INSTALL_K3S_SKIP_ENABLE:-}" != true ] || exit 0
enable_service
[ "${INSTALL_K3S_SKIP_START:-}" != true ] || exit 0
init_is_running || die "$init is not running, so the service is not started. For an image of a host, set INSTALL_K3S_SKIP_START=true."
start_service
await_service
[ -z "$first" ] || report_host
if [ "$role" = agent ]; then say "the agent is connected"; else say "the node is ready; try: katena kubectl get nodes"; fi
