# katena check, katena kubectl, and the completion of all commands.
ln -s "$KUBECTL" kubectl
export PATH=$TEST_DIR:$PATH KATENA_DATA_DIR=$DATA_DIR
check_equal "$(KUBECONFIG='' "$KATENA" kubectl get namespace "$NS" -o name)" "namespace/$NS"

report=$("$KATENA" check --https-listen-port "$E2E_PORT") || fail "$report"
check_contains "$report" "ok       port $E2E_PORT is taken by katena (process $(node_pid))"
check_fails "apt install containerd" env PATH=/nowhere "$KATENA" check

. "$ROOT/deploy/completion.bash"
completed() {
    COMP_WORDS=("$KATENA" "$@") COMP_CWORD=$#
    _katena katena "${!#}"
    echo "${COMPREPLY[*]}"
}
check_equal "$(completed ser) $(completed server --tls-sa) $(completed node rem) $(completed kubectl rollo)" \
    "server --tls-san remove rollout"
