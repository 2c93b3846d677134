/* See members.h. */
#include "node/members.h"

#include "base/ip_lenient.h"
#include "base/mem.h"

#include <string.h>

/* Of "HOST:PORT"; NULL where the host is a name. */
static json_t *peer_address(const char *text)
{
    const char *colon = strrchr(text, ':');
    size_t brackets = *text == '[';
    if (!colon || (size_t)(colon - text) < 2 * brackets)
        return NULL;
    mem_auto char *host = mem_strndup(text + brackets, (size_t)(colon - text) - 2 * brackets);
    char clean[IP_TEXT_MAX];
    struct ip ip;
    if (!ip_parse_lenient(&ip, host))
        return NULL;
    return json_pack("{ss si}", "ip", ip_print(clean, &ip), "port", (int)strtol(colon + 1, NULL, 10));
}

size_t node_load_members(struct ledger *ledger, struct registry_validator **out)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    size_t count = registry_load(out, ops, snapshot);
    ops->snapshot_end(snapshot);
    return count;
}

json_t *node_member_addresses(struct ledger *ledger)
{
    mem_auto struct registry_validator *members = NULL;
    size_t count = node_load_members(ledger, &members);
    json_t *all = json_array();
    for (size_t i = 0; i < count; i++)
        for (size_t k = 0; k < members[i].address_count; k++)
            json_array_append_new(all, peer_address(members[i].addresses[k]));
    return all;
}
