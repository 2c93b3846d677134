# Histories of the nodes of netns.sh, checked by test/linearizability (test/linearizability/README.md).
. "$ROOT/e2e/lib/netns.sh"

LINEAR_CHECKER=$TOOLS/linearizability/linearizability
LINEAR_REJECTED=1
LINEAR_ADMIN=(-certificate admin.pem)
LINEAR_PROGRAM=(-token program.token)
LINEAR_ENTER=() # a command that enters the network of the clients
LINEAR_ENDPOINTS=()
[ -x "$LINEAR_CHECKER" ] || fail "the checker is missing: hack/lib/tool linearizability builds it"

# linear_servers COUNT: starts servers until there are so many, and waits until all of them vote.
linear_servers() {
    local i
    LINEAR_ENDPOINTS=()
    for i in $(seq "$1"); do
        net_alive "$i" || net_node_start "$i"
        LINEAR_ENDPOINTS+=("https://10.99.0.$i:6443")
    done
    for i in $(seq "$1"); do wait_equal 180 "$1" net_acting "$i"; done
    [ -e program.token ] || linear_identities
    for i in $(seq "$1"); do wait_for 60 nk "$i" get rolebinding program; done
}

# Writes the files of the administrator, and of a service account that may edit the namespace "default".
linear_identities() {
    nk 1 config view --raw --flatten -o json >admin.json
    jq -r '.clusters[0].cluster["certificate-authority-data"] | @base64d' admin.json >ca.pem
    jq -r '.users[0].user | .["client-certificate-data", "client-key-data"] | @base64d' admin.json >admin.pem
    nk 1 create serviceaccount program
    nk 1 create rolebinding program --clusterrole edit --serviceaccount default:program
    nk 1 create token program >program.token
}

# linear_check OPTION...: records and checks a history. KEEP_LOGS keeps the last one.
linear_check() {
    "${LINEAR_ENTER[@]}" "$LINEAR_CHECKER" -ca ca.pem -output history.log ${SEED:+-seed "$SEED"} "$@" "${LINEAR_ENDPOINTS[@]}"
}

# linear_accepted OPTION...
linear_accepted() {
    local status=0
    linear_check "$@" || status=$?
    [ $status != $LINEAR_REJECTED ] || violated "the history is not linearizable"
    [ $status = 0 ] || fail "the history proves nothing"
}

# linear_accepted_for_all OPTION...: one history of the administrator, and one of the service account.
linear_accepted_for_all() {
    linear_accepted "${LINEAR_ADMIN[@]}" "$@"
    linear_accepted "${LINEAR_PROGRAM[@]}" "$@"
}
