# The machines of year.sh: hosts of lib/package.sh that have a data disk, and can lose power. Sourced, not run.
. "$ROOT/e2e/lib/package.sh"

SUBNET=10.99.0
ROLE=()    # by node: server or agent, for those in the cluster
PROGRAM=() # by node: the package that it has
INSTALLED=() # by node: when

address_of() { echo "$SUBNET.$1"; }
servers() {
    local i
    for i in "${!ROLE[@]}"; do [ "${ROLE[i]}" != server ] || echo "$i"; done
}
configure() { printf '%s\n' "${@:3}" | on "$1" tee "/etc/katena/config.yaml.d/$2.yaml" >/dev/null; }

disk_format() {
    rm -f "disk$1" "image$1"
    truncate -s 4G "disk$1"
    mkfs.ext4 -q -m 0 -E lazy_journal_init "disk$1"
}

disk_mount() {
    mkdir -p "$(net_dir "$1")"
    mount -o loop,noinit_itable "disk$1" "$(net_dir "$1")"
}

# Its mount namespace has begun as a copy, with the disks of the others.
finish_boot() {
    local i
    for i in $(seq "$NET_COUNT"); do ! mountpoint -q "$(net_dir "$i")" || on "$1" umount --lazy "$(net_dir "$i")"; done
    on "$1" sh -c 'cat /proc/sys/kernel/random/uuid >/run/boot_id && mount --bind /run/boot_id /proc/sys/kernel/random/boot_id'
}

plug() { net_plug "$1" "$SUBNET" address "52:54:00:00:00:0$1"; }
unplug() {
    ip link del "ke2e$1"
    ip netns del "$NET_SWITCH-$1"
}

# host_new I ROLE PACKAGE: a machine with katena installed, which has not run yet.
host_new() {
    rm -rf "host$1"
    disk_format "$1"
    disk_mount "$1"
    plug "$1"
    package_host_start "$1"
    finish_boot "$1"
    ln -s "$ROOT"/build/images/apps/{postgres,shop}.tar "$(net_dir "$1")/images/"
    on "$1" mkdir -p /etc/katena/config.yaml.d
    on "$1" sh -c 'echo exit 101 >/usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d'
    on "$1" dpkg --no-triggers --force-unsafe-io --install "$3" &>>dpkg.log
    on "$1" rm /usr/sbin/policy-rc.d
    if [ "$2" = server ]; then
        configure "$1" role "backup: $TEST_DIR/backup" "backup-key: \"$BACKUP_KEY\""
    else
        configure "$1" role "agent: true"
    fi
    ROLE[$1]=$2 PROGRAM[$1]=$3 INSTALLED[$1]=$EPOCHSECONDS
}

# host_join I SERVER [SETTING...]
host_join() {
    local options=() token
    [ "${ROLE[$1]}" = server ] || options=(--agent)
    token=$(on "$2" katena token create "${options[@]}" | tail -1)
    configure "$1" join "server: https://$(address_of "$2"):6443" "token: $token" "${@:3}"
    on "$1" systemctl start katena
    [ "${ROLE[$1]}" = server ] ||
        wait_for 180 on "$2" env HOME=/run katena kubectl label node "node$1" katena.io/allow-{ingress,replicas}=true
}

host_on() {
    disk_mount "$1"
    plug "$1"
    package_host_boot "$1"
    finish_boot "$1"
    on "$1" systemctl start katena
}

host_kill() {
    unplug "$1"
    systemd_kill "host$1"
    umount "$(net_dir "$1")"
    wait_equal 60 "" losetup --associated "disk$1"
}

# What is not synced is lost.
host_cut_power() {
    ip link set "ke2e$1" down
    python3 -B "$ROOT/e2e/fakes/shut_down_ext4.py" "$(net_dir "$1")"
    host_kill "$1"
}

# SIGPWR tells katena what this systemd does not: that the host goes down.
host_shut_down() {
    on "$1" sh -c 'systemctl kill --signal PWR --kill-whom main katena; systemctl stop katena'
    host_kill "$1"
}

hosts_finish() {
    local i
    systemd_finish
    for i in $(seq "$NET_COUNT"); do ! mountpoint -q "$(net_dir "$i")" || umount --lazy "$(net_dir "$i")"; done
    rm -rf disk? image? backup
    package_finish
}
