/* Connects external DNS to the members and the peer manager. */
#include "node/components/components.h"

#include "base/ip.h"
#include "base/mem.h"
#include "base/ports.h"
#include "codec/json.h"
#include "context/node_events.h"
#include "extdns/extdns.h"
#include "node/members.h"
#include "peer/published.h"

#include <string.h>

struct state {
    struct api_server *api;
    struct extdns *extdns;
};

static json_t *describe_members(void *env)
{
    return node_env_servers(env);
}

/* DNS has only the hosts. The port is the one that the member had before. */
static void dial(struct peers *peers, const struct registry_validator *member, const json_t *hosts)
{
    const char *colon = member->address_count ? strrchr(member->addresses[0], ':') : NULL;
    const char *list[IP_FAMILIES + 1] = {NULL};
    for (size_t i = 0; i < IP_FAMILIES; i++)
        list[i] = json_string_value(json_array_get(hosts, i));
    peers_learn_published(peers, member->key, list, colon ? (int)strtol(colon + 1, NULL, 10) : PORT_PEERS);
}

static void on_found(void *arg, const char *name, const json_t *hosts)
{
    const struct node_env *env = arg;
    mem_auto struct registry_validator *members = NULL;
    size_t count = node_load_members(env->ledger, &members);
    for (size_t i = 0; i < count; i++)
        if (!strcmp(members[i].name, name))
            dial(env->peers, &members[i], hosts);
}

static void on_ledger_event(void *extdns, enum ledger_event event)
{
    if (event == LEDGER_EVENT_MEMBERS)
        extdns_members_changed(extdns);
}

static void *start(const struct node_env *env)
{
    const struct extdns_options options = {.client = env->reader,
                                           .node_name = env->node_name,
                                           .addresses = *env->external_ips ? env->external_ips : env->ips,
                                           .members = describe_members,
                                           .found = on_found,
                                           .arg = node_env_as_arg(env)};
    struct state *s = mem_alloc(sizeof(*s));
    *s = (struct state){env->api, extdns_start(&options)};
    api_events_add(s->api, on_ledger_event, s->extdns);
    return s;
}

static void stop(void *state)
{
    struct state *s = state;
    api_events_remove(s->api, on_ledger_event, s->extdns);
    extdns_stop(s->extdns);
    free(s);
}

const struct node_component extdns_component = {.start = start, .stop = stop};
