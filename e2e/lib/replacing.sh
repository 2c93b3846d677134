# Nodes whose built-in parts are switched off and on while they run, for real programs to take their places. After netns.sh.
#
#   replacing_begin COUNT IMAGE...   prepares the nodes, with busybox and these images of hack/lib/replacements.sh
#   replacing_own_hosts              gives each its own /etc, /opt, /run and /usr/lib, where network plugins install themselves
#   replacing_start                  starts them
#   replacing_configure [LINE...]    all go on with this configuration

REPLACEMENTS=$TOOLS/replacements
NET_OPTIONS=(--config "$PWD/config.yaml")
REPLACING_HOSTS=() # processes that keep the nodes' mounts

replacing_begin() {
    local i image
    trap 'replacing_finish $?' EXIT
    net_begin "$1"
    : >config.yaml
    for i in $(seq "$1"); do
        mkdir -p "$(net_dir "$i")/images"
        cp "$ROOT/build/images/busybox.tar" "$(net_dir "$i")/images/"
        for image in "${@:2}"; do cp "$ROOT/build/images/replacements/$image.tar" "$(net_dir "$i")/images/"; done
    done
}

# The mounts are shared, as systemd has them, but with nobody outside.
replacing_own_hosts() {
    local i
    for i in $(seq "$NET_COUNT"); do
        mkdir -p "host$i"
        # shellcheck disable=SC2016
        unshare --mount sh -ec 'mount -t tmpfs none "$1"
            for dir in etc opt usr/lib; do
                mkdir -p "$1/$dir" "$1/$dir.work"
                mount -t overlay none -o "lowerdir=/$dir,upperdir=$1/$dir,workdir=$1/$dir.work" "/$dir"
            done
            mount -t tmpfs none /run
            mount --make-rshared /
            rm -rf /etc/cni/net.d /opt/cni
            touch "$1.ready"
            exec sleep infinity' - "$PWD/host$i" &
        REPLACING_HOSTS[i]=$!
        wait_for 60 [ -e "host$i.ready" ]
    done
    # shellcheck disable=SC2317 # in the place of that of netns.sh
    net_enter() { ENTER=(nsenter --net="/run/netns/$NET_SWITCH-$1" --mount="/proc/${REPLACING_HOSTS[$1]}/ns/mnt"); }
}

# replacing_finish STATUS
replacing_finish() {
    [ "$1" = 0 ] || replacing_report
    net_finish
    [ ${#REPLACING_HOSTS[@]} = 0 ] || kill "${REPLACING_HOSTS[@]}"
}

replacing_start() {
    local i
    for i in $(seq "$NET_COUNT"); do
        net_spawn_member "$i"
        wait_equal 600 1 replacing_starts "$i"
    done
}

replacing_starts() {
    grep -c 'server: ready' "$TEST_DIR/node$1.log"
}

replacing_configure() {
    local i before
    printf '%s\n' "$@" >config.yaml
    for i in $(seq "$NET_COUNT"); do
        before=$(replacing_starts "$i")
        kill -USR2 "$(net_pid "$i")"
        wait_equal 120 $((before + 1)) replacing_starts "$i"
    done
}

replacing_helm() {
    "$HELM" --kubeconfig "$(net_config 1)" "$@"
}

# What the pods have said; all of it with KEEP_LOGS.
replacing_report() {
    local namespace pod
    nk 1 get pods -A --no-headers | while read -r namespace pod _; do
        nk 1 logs -n "$namespace" "$pod" --all-containers --ignore-errors >"$TEST_DIR/$pod.log" 2>&1 || true
        tail -n 5 "$TEST_DIR/$pod.log" | cut -c-300
    done
    nk 1 get pods -A -o wide || true
}
