# Faults for a client that goes from node to node (client.py --walk), on a cluster of three whose clocks can be set.
#
#   walk_begin [OPTION...]   starts the nodes and the clients (options of client.py)
#   killed_alone I           node I is cut off, and killed on its own branch
#   killed_going_over I      it is killed while it leaves that for the others'
#   ahead_alone I SECONDS    its clock is so much ahead while it is cut off, and right afterwards
#   all_killed_alone         every node is alone, and killed
#
# Each ends with all nodes up and at rest, which the record says for check.py.

. "$ROOT/e2e/lib/netns.sh"
. "$ROOT/e2e/clients/history/history.sh"

walk_begin() {
    local i
    gcc -shared -fPIC -O2 -o clock.so "$ROOT/e2e/fakes/clock.c"
    net_begin 3
    for i in 1 2 3; do
        head -c 8 /dev/zero >"ahead$i"
        printf '#!/bin/sh\nCLOCK_AHEAD=%q LD_PRELOAD=%q exec %q "$@"\n' "$PWD/ahead$i" "$PWD/clock.so" "$KATENA" >"katena$i"
        chmod +x "katena$i"
        NET_PROGRAMS[i]=$PWD/katena$i
        net_node_start "$i"
    done
    wait_equal 20 3 net_acting 1
    history_begin --walk "$@"
}

# clock_ahead I SECONDS: node I's clock from now on, against the others'.
clock_ahead() {
    python3 -c 'import struct, sys; open(sys.argv[1], "r+b").write(struct.pack("q", int(sys.argv[2]) * 1000000))' "ahead$1" "$2"
}

# Cut off for long enough to act alone, and for the others to do so without it.
alone() {
    local others=(1 2 3)
    unset "others[$1 - 1]"
    net_cut "$1" "${others[*]}"
    answers "$1"
    answers $(($1 % 3 + 1)) # without a block of their own the others would just follow it
    sleep 1
}

back() {
    local i
    for i in "$@"; do net_spawn "$i"; done
    for i in "$@"; do net_wait_ready "$i"; done
    rest
}

# What is irreversible at a node has been told there; and then each knows what all have told.
rest() {
    local i newest writes=() path=/api/v1/namespaces/history/configmaps
    note_rest begins
    for i in 1 2 3; do
        echo '{"metadata": {"generateName": "rest-"}}' |
            nk "$i" create --raw "$path?commit=irreversible" -f - >"rest$i" &
        writes+=($!)
    done
    for i in "${writes[@]}"; do wait "$i"; done
    newest=$(jq -s 'map(.metadata.resourceVersion) | max' -r rest1 rest2 rest3)
    for i in 1 2 3; do wait_for 20 nk "$i" get --raw "$path?limit=1&resourceVersion=$newest"; done
    note_rest ends
}
note_rest() {
    # In one write, because the clients append at the same time.
    python3 -c 'import json, sys, time; sys.stdout.write(json.dumps({"rest": sys.argv[1], "at": time.monotonic()}) + "\n")' "$1" >>record
}

# together I: heals, and waits until node I has begun to bring back what it did alone.
together() {
    local before
    replays() { grep -c "of an abandoned branch" "node$1.log"; }
    before=$(replays "$1") || true
    net_heal
    wait_for 20 eval "[ \"\$(replays $1)\" -gt $before ]"
}

killed_alone() {
    alone "$1"
    net_end "$1" KILL
    net_heal
    back "$1"
}

killed_going_over() {
    alone "$1"
    together "$1"
    net_end "$1" KILL
    back "$1"
}

ahead_alone() {
    clock_ahead "$1" "$2"
    alone "$1"
    clock_ahead "$1" 0
    together "$1"
    rest
}

all_killed_alone() {
    local i
    net_cut 1 2 3
    for i in 1 2 3; do answers "$i"; done
    for i in 1 2 3; do net_end "$i" KILL; done
    net_heal
    back 1 2 3
}
