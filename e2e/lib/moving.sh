# What the tests of moving pods share: nodes with containers, and pods of counter.c.
. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/hack/lib/criu.sh"
. "$ROOT/hack/lib/image.sh"

PATH=$CRIU_CACHE:$PATH
# shellcheck disable=SC2034 # netns.sh's
NET_OPTIONS=(--disable ingress)

require_criu() {
    [ -x "$CRIU_CACHE/criu" ] || skip "there is no CRIU (hack/lib/criu.sh)"
}

counter_image() {
    mkdir rootfs
    tar -xOf "$ROOT/build/images/busybox.tar" layer.tar | tar -C rootfs -x
    gcc -static -o rootfs/bin/counter "$ROOT/e2e/fakes/counter.c"
    image_pack counter.tar katena.local/counter:1 rootfs /bin/sh
}

nodes_open() {
    nk 1 get nodes -o json | jq '[.items[] | select(.status.declaredFeatures and (.spec.taints | not))] | length'
}

# moving_begin NODES [FAR [STARTED]]: node FAR is behind a router; STARTED nodes are started (all). The file "witnessed"
# gets what counters say, wherever they run.
moving_begin() {
    local i
    net_begin "$1"
    python3 -uc '
import socket
witness = socket.socket(type=socket.SOCK_DGRAM)
witness.bind(("10.99.0.254", 9000))
while True:
    print(witness.recv(64).decode(), end="")' >>witnessed &
    WITNESS=$!
    trap moving_finish EXIT
    counter_image
    for i in $(seq "$1"); do
        install -D counter.tar "$(net_dir "$i")/images/counter.tar"
        [ "$i" -le "${3:-$1}" ] || continue
        if [ "$i" = "${2:-}" ]; then
            net_behind_router "$i"
            net_spawn_member "$i" --bind-address 0.0.0.0
        else
            net_node_start "$i"
        fi
    done
    wait_equal 120 "${3:-$1}" nodes_open
}

moving_finish() {
    # shellcheck disable=SC2181 # of the test
    [ $? = 0 ] || grep -E '(move|migrating) ' node*.log | sort -t: -k2 | tail -30 || true
    kill "$WITNESS"
    net_finish
}

# counter_start NAME MIB [FILTER]: on node 1. The filter is jq's, and changes the pod.
counter_start() {
    jq -n --arg name "$1" --arg mib "$2" '{apiVersion: "v1", kind: "Pod", metadata: {name: $name, labels: {app: $name}},
        spec: {nodeName: "node1", restartPolicy: "Never", volumes: [{name: "v", emptyDir: {}}],
               containers: [{name: "counter", image: "katena.local/counter:1", command: ["counter", $mib, "10.99.0.254"],
                             volumeMounts: [{name: "v", mountPath: "/volume"}]}]}}' | jq "${3:-.}" | nk 1 create -f -
    wait_for 120 life "$1"
}

pod_field() {
    nk 1 get pod "$1" -o "jsonpath={$2}"
}

# life POD: asks the program, from its node, for the number that it drew at its start.
life() {
    local node address
    read -r node address <<<"$(pod_field "$1" '.spec.nodeName} {.status.podIP')"
    [ -n "$address" ] && in_net "${node#node}" timeout 5 bash -c "exec 3<>/dev/tcp/$address/8080 && echo >&3 && read -r life _ <&3 && echo \$life"
}

move() {
    "$KATENA" move --data-dir "$(net_dir 1)" "$@"
}

# check_counts POD: no number is missing or double in its files, and the witness has heard none twice.
check_counts() {
    # shellcheck disable=SC2016 # awk's
    wait_equal 60 "2 0" nk 1 exec "$1" -c counter -- awk 'FNR == 1 {files++} $1 != FNR {bad++} END {print files, bad + 0}' /tmp/counts /volume/counts
    [ -s witnessed ] || fail "the witness has heard nothing"
    # shellcheck disable=SC2016 # awk's fields
    check_no_output awk 'seen[$2]++' witnessed
}

# How many counters there are on all nodes, running or not.
counters() {
    cat /proc/[0-9]*/comm 2>/dev/null | grep -cx counter || true
}

# ---- faults. Each gets the numbers of source and target, and mends what it has done ----

kill_source() { net_end "$1" KILL && net_node_start "$1"; }
kill_target() { kill_source "$2"; }
kill_runtimes() { kill -KILL "$(cat "node$1/containerd/containerd.pid")" "$(cat "node$2/containerd/containerd.pid")"; }
cut_link() {
    net_cut "$1" "$2"
    wait_equal 60 1 net_acting "$1"
    wait_equal 60 1 net_acting "$2"
    net_heal
}

move_ended() {
    nk 1 get move "$1" -o 'jsonpath={.status.phase}' | grep -qE 'Succeeded|Failed'
}

# move_despite FAULT MODE STATE...: a move of the pod "one" for each state, with the fault as soon as a node is in that.
# However it ends, the pod runs once, and has lost nothing.
move_despite() {
    local fault=$1 mode=$2 state name from born
    for state in "${@:3}"; do
        name=m$((++MOVES)) born=$(life one) from=$(pod_field one .spec.nodeName)
        wait_equal 60 2 nodes_open
        nk 1 create -f - >/dev/null <<<"{\"apiVersion\": \"katena.io/v1alpha1\", \"kind\": \"Move\",
            \"metadata\": {\"name\": \"$name\"}, \"spec\": {\"pod\": \"one\", \"mode\": \"$mode\"}}"
        grep -qE "move default/$name: ($state|Here)" <(timeout 120 tail -qn 100 -f node1.log node2.log) || fail "$name does not get to $state"
        "$fault" "${from#node}" $((3 - ${from#node}))
        wait_for 180 move_ended "$name"
        echo "$fault, $mode, $state: $(nk 1 get move "$name" -o 'jsonpath={.status.phase} {.status.reason}')"
        wait_equal 60 1 counters
        wait_for 60 life one
        [ "$mode" != Memory ] || wait_equal 60 "$born" life one
        check_counts one
    done
}
MOVES=0

# ---- balancing ----

# policy_apply NAME SPEC [OPTION...]
policy_apply() {
    nk 1 apply "${@:3}" -f - <<<"{\"apiVersion\": \"katena.io/v1alpha1\", \"kind\": \"MovePolicy\", \"metadata\": {\"name\": \"$1\"},
        \"spec\": $(jq -n "{selector: {}} + $2")}"
}

# planned_moves NODE...: makes these nodes look so small that a counter's memory is a load, on any machine, and prints how
# planned Moves stand. A kubelet may write the true size again at any time.
planned_moves() {
    local i
    for i in "$@"; do
        nk "$i" patch node "node$i" --subresource status -p '{"status": {"allocatable": {"memory": "64Mi", "cpu": "1000"}}}' >/dev/null 2>&1
    done
    nk 1 get moves -l katena.io/plan -o json | jq -r '[.items[].status | "\(.to) \(.phase)"] | sort | join(", ")'
}

# has_plan NODE: 1 or 0.
has_plan() {
    "$KATENA" chain log --oneline --user system:katena --data-dir "$(net_dir "$1")" | grep -cm1 plans || true
}
