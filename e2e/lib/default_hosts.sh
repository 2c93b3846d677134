# Hosts on which katena has its default paths. Each adds to a network namespace of netns.sh the name hostI, and processes,
# /etc, /run, /var/lib and /var/log of its own. Nothing is written to those of the machine that runs the test.
[ -n "${NET_SWITCH:-}" ] || . "$ROOT/e2e/lib/netns.sh"
HOST_PIDS=()

# host_begin I
host_begin() {
    local ENTER
    net_enter "$1"
    mkdir -p "host$1"/{lib,log}
    # shellcheck disable=SC2016
    "${ENTER[@]}" unshare --mount --uts --pid --fork --mount-proc --propagation private bash -ec '
        mount -t tmpfs -o mode=755 none /run
        mkdir /run/etc /run/etc-work
        mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc-work none /etc
        mount --bind "$0/lib" /var/lib
        mount --bind "$0/log" /var/log
        mount --make-rshared /
        hostname "$0"
        touch "$0/ready"
        sleep infinity &
        wait' "host$1" &
    disown
    wait_for 60 test -e "host$1/ready"
    HOST_PIDS[$1]=$(pgrep -P $!)
}

# host_enter I: sets ENTER to the command that runs another one there.
host_enter() {
    ENTER=(nsenter --target "${HOST_PIDS[$1]:?}" --mount --uts --pid --net
        env -C "$TEST_DIR" -u KUBECONFIG -u KATENA_CONFIG "HOME=$TEST_DIR/host$1")
}

# on_host I COMMAND...
on_host() {
    local ENTER
    host_enter "$1"
    "${ENTER[@]}" "${@:2}"
}

# host_write I FILE: from standard input.
host_write() { on_host "$1" install -D -m 644 /dev/stdin "$2"; }

# host_spawn I ARGUMENT OF katena...: net_alive and net_end work on it.
host_spawn() {
    local ENTER
    host_enter "$1"
    "${ENTER[@]}" "$KATENA" "${@:2}" >>"$TEST_DIR/node$1.log" 2>&1 &
    disown
    # nsenter passes no signal on to its child.
    wait_for 60 eval "pgrep -P $! >'$TEST_DIR/node$1.pid' || ! pid_running $!"
}

hosts_finish() {
    local i
    for i in "${!HOST_PIDS[@]}"; do
        (net_end "$i" TERM) || net_end "$i" KILL
        [ ! -d "$TEST_DIR/host$i/lib/katena/containerd" ] || on_host "$i" "$KATENA" server --cleanup >>"$TEST_DIR/node$i.log" 2>&1 || true
        kill -KILL "${HOST_PIDS[$i]}"
    done
    net_finish
}
