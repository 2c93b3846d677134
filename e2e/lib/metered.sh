# What the tests of metered links share, on the nodes of netns.sh.

# peer_metric I NAME PEER [LABELS]: katena_peer_NAME of node I.
peer_metric() { nk "$1" get --raw /metrics | awk -v series="katena_peer_$2{peer=\"node$3\"${4:-}}" '$1 == series {print $2}'; }

# make_node I: the Node of a server that runs no pods.
make_node() { printf 'apiVersion: v1\nkind: Node\nmetadata: {name: node%s}\n' "$1" | nk 1 create -f -; }

# is_idle I PEER: no frame has come for longer than an unmetered link may be silent.
is_idle() {
    local before
    before=$(peer_metric "$1" received_frames "$2")
    sleep 4
    [ "$(peer_metric "$1" received_frames "$2")" = "$before" ]
}

# interface_bytes I: what node I has sent and received, with all headers.
interface_bytes() { ip -j -s link show "ke2e$1" | jq -r '.[0].stats64 | "\(.rx.bytes) \(.tx.bytes)"'; }

# measure I WHAT COMMAND...: prints the time and node I's traffic, and sets SENT and RECEIVED.
measure() {
    local sent received begin=$SECONDS
    read -r sent received < <(interface_bytes "$1")
    "${@:3}"
    read -r SENT RECEIVED < <(interface_bytes "$1")
    SENT=$((SENT - sent)) RECEIVED=$((RECEIVED - received))
    echo "$2: $((SECONDS - begin)) s, $SENT bytes sent, $RECEIVED received"
}

# write_maps I PREFIX COUNT BYTES: ConfigMaps with so many random bytes, each in a block of its own.
write_maps() {
    head -c $(($3 * $4)) /dev/urandom | base64 -w $(($4 * 4 / 3)) |
        jq -R --arg prefix "$2" '{apiVersion: "v1", kind: "ConfigMap", metadata: {name: "\($prefix)-\(input_line_number)"}, data: {text: .}}' |
        nk_inside "$1" create --validate=false -f - >/dev/null
}

# rewrite_map COUNT BYTES: node 1 writes so many versions of one ConfigMap.
rewrite_map() {
    head -c $(($1 * $2)) /dev/urandom | base64 -w $(($2 * 4 / 3)) |
        jq -R '{apiVersion: "v1", kind: "ConfigMap", metadata: {name: "rewritten"}, data: {text: .}}' |
        nk 1 apply --server-side --validate=false -f - >/dev/null
}

start_far() { net_spawn_member 3 --node-label katena.io/metered=true; }

# Three servers, the third behind 64 kbit/s and 600 ms.
far_cluster_start() {
    net_begin 3
    net_far 3 600 64
    net_node_start 1
    net_node_start 2
    start_far
    wait_equal 300 3 net_acting 1
    wait_for 120 nk_inside 3 get namespace default
}
