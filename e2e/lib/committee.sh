# For tests of the committee, on the nodes of netns.sh.
. "$ROOT/e2e/lib/netns.sh"

# on I ARGS: katena against node I.
on() { "$KATENA" "${@:2}" --data-dir "$(net_dir "$1")"; }

# voters I: the numbers of the voters as node I sees them. A seat that is changing has its name appended.
voters() { on "$1" committee status -o json | jq -r '[.voters[] | .name[4:] + (.seat | sub("Voter"; ""))] | join(" ")'; }

is_final() { nk "$1" get --raw /katena/v1/status | jq -e '.head == .final'; }

# node_object I LABELS: a Node for a server that runs no pods.
node_object() { printf -- '---\n{apiVersion: v1, kind: Node, metadata: {name: node%s, labels: {%s}}}\n' "$1" "$2"; }
