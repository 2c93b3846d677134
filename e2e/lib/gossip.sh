# For tests of the gossip overlay, on the nodes of netns.sh.
. "$ROOT/e2e/lib/netns.sh"

# peers I FILTER: the numbers of the other live servers that match a jq condition, as node I sees them.
peers() { net_nodes "$1" | jq -r "[.items[] | select(.live and (.self | not) and ($2)) | .name[4:]] | join(\" \")"; }

# has_few_connections I: at least half of its peers are reached through others.
has_few_connections() { [ "$(peers "$1" .indirect | wc -w)" -ge $((NET_COUNT / 2)) ]; }

# write_final I NAME: creates a ConfigMap, and waits until it is final on that node.
write_final() {
    echo "{\"metadata\": {\"name\": \"$2\"}}" |
        nk_inside "$1" create --raw '/api/v1/namespaces/default/configmaps?commit=irreversible&commitTimeout=2m' -f - >/dev/null
}
