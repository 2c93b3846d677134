/* See node_extdns.h. */
#include "node/node_extdns.h"

#include "base/mem.h"
#include "base/ports.h"
#include "codec/json.h"
#include "context/node_events.h"
#include "extdns/extdns.h"
#include "node/node_internal.h"
#include "peer/published.h"

static json_t *describe_members(void *arg)
{
    const struct node *node = arg;
    mem_auto struct ledger_validator *all = mem_alloc(REGISTRY_MAX * sizeof(*all));
    size_t count = ledger_validators(node->ledger, all, REGISTRY_MAX);
    json_t *members = json_object();
    for (size_t i = 0; i < count && i < REGISTRY_MAX; i++)
        json_object_set_new(members, all[i].name, json_boolean(all[i].live || all[i].self));
    return members;
}

/* DNS has only the hosts. The port is the one that the member had before. */
static void dial(const struct node *node, const struct registry_validator *member, const json_t *hosts)
{
    const char *colon = member->address_count ? strrchr(member->addresses[0], ':') : NULL;
    const char *list[IP_FAMILIES + 1] = {NULL};
    for (size_t i = 0; i < IP_FAMILIES; i++)
        list[i] = json_string_value(json_array_get(hosts, i));
    peers_learn_published(node_peers_handle(node->peers), member->key, list,
                          colon ? (int)strtol(colon + 1, NULL, 10) : PORT_PEERS);
}

static void on_found(void *node, const char *name, const json_t *hosts)
{
    mem_auto struct registry_validator *members = NULL;
    size_t count = node_load_members(node, &members);
    for (size_t i = 0; i < count; i++)
        if (!strcmp(members[i].name, name))
            dial(node, &members[i], hosts);
}

static void on_ledger_event(void *extdns, enum ledger_event event)
{
    if (event == LEDGER_EVENT_MEMBERS)
        extdns_members_changed(extdns);
}

void node_extdns_start(struct node *node)
{
    const struct extdns_options options = {.client = node->controller_client,
                                           .node_name = node->name,
                                           .addresses = *node->external_ips ? node->external_ips : node->ips,
                                           .members = describe_members,
                                           .found = on_found,
                                           .arg = node};
    node->extdns = extdns_start(&options);
    api_events_add(node->api, on_ledger_event, node->extdns);
}

void node_extdns_stop(struct node *node)
{
    api_events_remove(node->api, on_ledger_event, node->extdns);
    extdns_stop(node->extdns);
}
