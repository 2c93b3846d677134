# Nodes whose built-in parts are switched off and on while they run, for real programs to take their places. After netns.sh.
#
#   replacing_begin COUNT IMAGE...   prepares the nodes, with busybox and these images of hack/lib/replacements.sh
#   replacing_start                  starts them
#   replacing_configure [LINE...]    all go on with this configuration

REPLACEMENTS=$TOOLS/replacements
NET_OPTIONS=(--config "$PWD/config.yaml")

replacing_begin() {
    local i image
    trap '[ $? = 0 ] || replacing_report; net_finish' EXIT
    net_begin "$1"
    : >config.yaml
    for i in $(seq "$1"); do
        mkdir -p "$(net_dir "$i")/images"
        cp "$ROOT/build/images/busybox.tar" "$(net_dir "$i")/images/"
        for image in "${@:2}"; do cp "$ROOT/build/images/replacements/$image.tar" "$(net_dir "$i")/images/"; done
    done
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
