# Using the credentials on the disk of an agent.
. "$ROOT/e2e/lib/agents.sh"

# at I ARGS: katena against server I.
at() { "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }

# agent_credential I FILTER
agent_credential() { jq -r "$2" "$(net_dir "$1")/agent-credentials.json"; }

# agent_copy I: copies its credentials, for as_agent.
agent_copy() {
    local part
    for part in ca certificate key; do agent_credential "$1" ".$part" >"agent.$part"; done
}

# as_agent I ARGS: kubectl with that copy, against server I.
as_agent() {
    "$KUBECTL" --kubeconfig /dev/null --server "https://10.99.0.$1:6443" --certificate-authority agent.ca \
        --client-certificate agent.certificate --client-key agent.key "${@:2}"
}

# agent_is_live I: as server 1 sees it.
agent_is_live() { net_nodes 1 | jq --arg name "node$1" '.agents[] | select(.name == $name) | .live'; }
