# Load on a cluster of netns.sh, recorded by client.py and judged by check.py.
#
#   history_begin [OPTION...]   makes namespace "history" and starts writers and watchers on every node
#   answers I                   node I takes a write, whatever else is the case
#   goes_on COUNT I...          waits until each of these nodes has answered so many more writes of the load
#   meet I...                   waits until each of these nodes knows what the others write
#   history_end                 ends the load once nodes agree, and judges what was answered, seen and kept

history_begin() {
    local i configs=()
    nk 1 create namespace history >/dev/null
    wait_for 60 nk "$NET_COUNT" get namespace history
    for i in $(seq "$NET_COUNT"); do configs+=(--config "node$i=$(net_config "$i")"); done
    export KUBECTL
    touch record
    python3 "$ROOT/e2e/clients/history/client.py" "${configs[@]}" --namespace history --out record --stop-file stop \
        --settled-file settled "$@" >client.log 2>&1 &
    HISTORY_CLIENT=$!
    wait_for 60 test -s record # their first write has to come before any fault
}

answers() {
    local name=probe-$1-$SRANDOM
    timeout 60 "$KUBECTL" --kubeconfig "$(net_config "$1")" --request-timeout 50s -n history create configmap "$name" >/dev/null ||
        fail "node $1 takes no write"
}

goes_on() {
    local count=$1 known i
    shift
    known=$(wc -l <record)
    for i in "$@"; do wait_for 180 has_answered "$i" "$count" "$known"; done
}
# has_answered I COUNT KNOWN: in what stands behind the first KNOWN lines of the record.
has_answered() {
    [ "$(tail -n "+$(($3 + 1))" record | grep -c "\"node\": \"node$1\".*\"outcome\": \"ok\"")" -ge "$2" ]
}

meet() {
    local i k name
    for i in "$@"; do
        name=meeting-$i-$SRANDOM
        nk "$i" -n history create configmap "$name" >/dev/null
        for k in "$@"; do wait_for 180 nk "$k" -n history get configmap "$name"; done
    done
}

history_end() {
    local i options=(--conflicts conflicts.json)
    touch stop
    wait_for 180 net_agree
    "$KATENA" chain conflicts -A -o json --kubeconfig "$(net_config 1)" >conflicts.json
    touch settled
    wait "$HISTORY_CLIENT" || fail "the clients ended badly: $(cat client.log)"
    if grep -l "publishing a reorg before the replay has finished" node*.log; then options+=(--late); fi
    python3 "$ROOT/e2e/clients/history/check.py" record "${options[@]}" || fail "the history does not hold"
    for i in $(seq "$NET_COUNT"); do
        "$KATENA" chain verify --data-dir "$(net_dir "$i")" >/dev/null || fail "the chain of node $i does not verify"
    done
}
