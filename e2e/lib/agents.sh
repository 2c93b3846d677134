# Agents among the nodes of netns.sh. Node 1 is a server.
[ -n "${NET_SWITCH:-}" ] || . "$ROOT/e2e/lib/netns.sh"

# net_agent_spawn I OPTION...: the process alone.
net_agent_spawn() {
    local ENTER
    net_enter "$1"
    "${ENTER[@]}" "${NET_PROGRAMS[$1]:-$KATENA}" agent --data-dir "$(net_dir "$1")" --node-name "node$1" "${@:2}" \
        >>"$TEST_DIR/node$1.log" 2>&1 &
    echo $! >"$TEST_DIR/node$1.pid"
    disown
}

net_agent_token() {
    "$KATENA" token create --agent --data-dir "$(net_dir 1)" | tail -1
}

# net_agent_start I OPTION...: joins through node 1, or $AGENT_SERVER, and waits until it is Ready.
net_agent_start() {
    net_agent_spawn "$1" --server "https://10.99.0.${AGENT_SERVER:-1}:6443" --token "$(net_agent_token)" "${@:2}"
    wait_for 120 nk 1 wait --for=condition=Ready "node/node$1" --timeout 5s
}

# net_agent_server I: the server that it is connected to, or "none".
net_agent_server() {
    { "$KATENA" agent status --data-dir "$(net_dir "$1")" -o json || true; } | jq -r '.server // "none"'
}

# net_agent_cached I RESOURCE: how many files its cache has for that.
net_agent_cached() {
    find "$(net_dir "$1")/uplink/cache" -name "$2-*" | wc -l
}

# net_agent_saved_pod_phases I: the phases of its pods in the encrypted cache on its disk.
net_agent_saved_pod_phases() {
    python3 - "$(net_dir "$1")"/uplink/{key,cache/own-pods-*} <<'PYTHON' | jq -r '.texts[] | fromjson | .status.phase'
import ctypes, ctypes.util, sys
key, file = (open(path, "rb").read() for path in sys.argv[1:3])
nonce, box = file[:24], file[24:]
text = ctypes.create_string_buffer(len(box))
sodium = ctypes.CDLL(ctypes.util.find_library("sodium"))
assert not sodium.crypto_secretbox_open_easy(text, box, ctypes.c_ulonglong(len(box)), nonce, key)
print(text.value.decode())
PYTHON
}

# net_agent_power_off I SIGNAL: nothing is left but its disk.
net_agent_power_off() {
    net_end "$1" "$2"
    in_net "$1" "$KATENA" agent --cleanup --data-dir "$(net_dir "$1")"
}

net_give_busybox() {
    mkdir -p "$(net_dir "$1")/images"
    ln -s "$ROOT/build/images/busybox.tar" "$(net_dir "$1")/images/"
}
