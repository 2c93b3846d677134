# For tests that replace the cluster's keys. All nodes are those of e2e/lib/netns.sh.
. "$ROOT/e2e/lib/netns.sh"

# on I ARGUMENT...: a katena command on node I.
on() { "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }
generation() { nk "$1" get --raw /katena/v1/status | jq '.keyRotation | select(.complete).generation'; }
members() { net_nodes "$1" | jq -r '[.items[].name] | join(" ")'; }
secret_value() { nk "$1" get secret "$2" -o "jsonpath={.data.${3:-value}}" | base64 -d; }
ended() { ! net_alive "$1"; }

# with KUBECONFIG I ARGUMENT...: kubectl against node I, which it verifies by the CA of that kubeconfig.
with() { "$KUBECTL" --kubeconfig "$1" --server "https://10.99.0.$2:6443" "${@:3}"; }

# token_status I TOKEN [PATH]: the HTTP status of a request.
token_status() {
    curl -ks --noproxy '*' -m 30 -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $2" "https://10.99.0.$1:6443${3:-/api}"
}

# certificate_status KUBECONFIG URL [CURL OPTION...]: the same with a client certificate, which curl sends even if the server
# names other CAs.
certificate_status() {
    sed -n 's/.*client-.*-data: //p' "$1" | base64 -d >client.pem
    curl -ks --noproxy '*' -m 30 -o /dev/null -w '%{http_code}' --cert client.pem "${@:2}"
}

# rotation_cluster COUNT [OPTION...]: the options are for the first node.
rotation_cluster() {
    local i
    net_node_start 1 "${@:2}"
    for i in $(seq 2 "$1"); do net_node_start "$i"; done
    wait_equal 180 "$1" net_acting 1
}

# The Secret `legacy`, with a token of the default service account.
legacy_token_create() {
    wait_for 60 nk 1 get serviceaccount default
    nk 1 create -f - <<<'{"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token",
        "metadata": {"name": "legacy", "annotations": {"kubernetes.io/service-account.name": "default"}}}'
    wait_equal 60 200 legacy_token_status
}
legacy_token_status() { token_status 1 "$(secret_value 1 legacy token)"; }

# join_is_refused I TOKEN REASON
join_is_refused() {
    : >"node$1.log"
    net_spawn "$1" --join https://10.99.0.1:6443 --token "$2"
    wait_for 120 ended "$1"
    check_contains "$(cat "node$1.log")" "$3"
    rm -rf "$(net_dir "$1")"
}
