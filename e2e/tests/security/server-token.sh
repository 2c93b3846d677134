# A secret of the user's choice begins a cluster and admits nodes, until it is rotated or deleted.
#
# Tier: full
# Areas: security
trap members_finish EXIT
url=https://127.0.0.1:$MEMBER_PORT
logged() { wait_for 60 grep -q -e "$2" "$(member_log "$1")"; }
refused() { # TEXT OPTION...
    check_fails "$1" timeout 60 "$KATENA" server --data-dir refused --node-name refused --bind-address 127.0.0.8 \
        --https-listen-port "$MEMBER_PORT" --peer-port "$((MEMBER_PORT + 1))" --control-plane-only "${@:2}"
    [ ! -e refused/pki ] || fail "a node that was refused has keys"
}
tokens() { mkatena "$1" token list -o json | jq -r '.items[].id'; }
restart() { member_end "$1" TERM && : >"$(member_log "$1")" && member_start "$@" && logged "$1" "server: ready"; }

echo "one file for all nodes; the second starts first"
printf '%s\n' 'token: 012345' 'cluster-init: true' >config.yaml
K3S_URL=$url member_spawn 2 --config config.yaml
logged 2 "cannot reach"
member_start 1 --config config.yaml
logged 1 "the server token is short"
logged 2 "server: ready"
check_equal "$(mkatena 2 node list -o json | jq '.items | length')" 2
check_equal "$(tokens 2)" server
check_output_lacks "has no effect" cat "$(member_log 2)"
refused "is not the server token" --join "$url" --token 12345
refused "agents" --join "$url" --token "K10$(printf '%064d' 0)::node:012345"

echo "rotation, which a restart does not undo"
new=$(mkatena 1 token rotate | tail -1)
restart 1 --config config.yaml
logged 1 "has a different server token"
refused "is not the server token" --join "$url" --token 012345
K3S_TOKEN="K10$(printf '%064d' 0)::server:$new" member_start 3 --server "$url"
logged 3 "was admitted"

echo "deletion, which a restart does not undo"
mkatena 1 token delete server
restart 1 --token "$new"
logged 1 "was deleted"
check_no_output tokens 1
check_contains "$(curl -ks "$url/katena/v1/join/exchange")" "has no server token"
echo "another secret" | mkatena 1 token rotate --new-token -

echo "a node with a cluster of its own gets a token later, and cannot join"
member_start 4
restart 4 --token "another secret"
check_equal "$(tokens 4)" server
member_end 4 TERM
member_spawn 4 --join "$url" --token "another secret"
logged 4 "belongs to a different cluster"
wait "$(member_pid 4)" || check_equal $? 1
member_wipe 4
member_start 4 --join "$url" --token "another secret"

echo "guesses are limited"
point=e2f2ae0a6abc4e71a884a961c500515f58e30b6aa582dd8db6a65945e08d2d76 # the generator of ristretto255
guess() {
    curl -ks -o /dev/null -w '%{http_code}\n' --interface "$1" "$url/katena/v1/join/exchange" \
        -d "{\"key\": \"$point\", \"session\": \"${point::32}\", \"share\": \"$point\"}"
}
check_contains "$(for _ in $(seq 8); do guess 127.0.0.20; done | xargs)" "200 200 200 200 200 "
wait_equal 30 429 guess 127.0.0.20
check_equal "$(guess 127.0.0.21)" 200
