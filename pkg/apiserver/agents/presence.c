/*
 * Keeps the annotation by which all servers know where an agent is connected. A server writes its name only
 * just after it has heard the agent, so one whose connection is dead does not undo a failover.
 */
#include "agents/agents_internal.h"

#include "base/clock.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "codec/json.h"
#include "context/internal_object.h"
#include "context/partition_config.h"
#include "context/pod_range_settings.h"
#include "ledger/ledger.h"
#include "validator/registry.h"

#include <sys/param.h>

#define RETURN_US INT64_C(2000000)  /* an agent that is back by then causes no write */
#define RECLAIM_US INT64_C(3000000) /* between two writes for one session */
#define LOOK_US INT64_C(1000000)

static bool is_recorded(const struct agent_session *s)
{
    const struct agents *a = s->agents;
    return !strcmp(agents__annotation(a, s->name, AGENT_SERVER), a->server->node_name) &&
           !strcmp(agents__annotation(a, s->name, AGENT_SITE), s->site) &&
           !strcmp(agents__annotation(a, s->name, AGENT_CLOCK), s->clock);
}

void agents__confirm(struct agent_session *s)
{
    if (is_recorded(s) || (s->claimed_us && clock_mono_us() < s->claimed_us + RECLAIM_US))
        return;
    s->claims = true;
    reconciler_wake(s->agents->reconciler);
}

void agents_check_clocks(struct agents *a)
{
    json_auto_t *poll = json_pack("{sb}", "poll", true);
    pthread_mutex_lock(&a->lock);
    for (struct agent_session *s = a->sessions; s; s = s->next)
        if (s->greeted)
            mux_send(s->mux, poll);
    pthread_mutex_unlock(&a->lock);
}

/* Returns whether some session is not recorded yet. */
static bool plan_claims(struct agents *a, json_t *patches)
{
    json_auto_t *poll = json_pack("{sb}", "poll", true);
    bool pending = false;
    for (struct agent_session *s = a->sessions; s; s = s->next) {
        bool claims = s->claims;
        s->claims = false;
        if (!s->greeted || is_recorded(s))
            continue;
        pending = true;
        if (!claims) {
            mux_send(s->mux, poll);
            continue;
        }
        s->claimed_us = clock_mono_us();
        json_object_set_new(patches, s->name,
                            json_pack("{s{s{ss ss? ss?}}}", "metadata", "annotations", AGENT_SERVER,
                                      a->server->node_name, AGENT_SITE, *s->site ? s->site : NULL,
                                      AGENT_CLOCK, *s->clock ? s->clock : NULL));
    }
    return pending;
}

static bool plan_releases(struct agents *a, json_t *patches)
{
    json_auto_t *before = a->absent;
    int64_t now_us = clock_mono_us();
    const char *name;
    json_t *node;
    a->absent = json_object();
    json_object_foreach(a->nodes, name, node)
    {
        if (strcmp(kube_annotation(node, AGENT_SERVER) ?: "", a->server->node_name) != 0 ||
            agents__find(a, name))
            continue;
        int64_t since_us = json_int_or(now_us, before, name);
        bool due = now_us - since_us >= RETURN_US;
        json_set_int(a->absent, name, due ? now_us : since_us);
        if (due)
            json_object_set_new(patches, name,
                                json_pack("{s{sO s{sn}}}", "metadata", "resourceVersion",
                                          json_at(node, "metadata", "resourceVersion"), "annotations",
                                          AGENT_SERVER));
    }
    return json_object_size(a->absent) > 0;
}

static void write_patches(struct agents *a, json_t *patches)
{
    mem_auto struct client_call *calls = mem_calloc(json_object_size(patches), sizeof(*calls));
    size_t count = 0;
    const char *name;
    json_t *patch;
    json_object_foreach(patches, name, patch)
    {
        calls[count].no_out = true;
        calls[count++].request = (struct client_request){.verb = CLIENT_PATCH,
                                                         .resource = kube_nodes,
                                                         .name = name,
                                                         .patch = CLIENT_PATCH_MERGE,
                                                         .body = patch};
    }
    client_do_all(a->client, calls, count);
    for (const struct client_call *c = calls; c < calls + count; c++)
        if (c->err.code && c->err.code != ERR_CONFLICT && c->err.code != ERR_NOT_FOUND)
            log_warn("agents", "cannot record the connection of %s: %s", c->request.name, c->err.message);
}

static json_t *describe_cluster(const struct agents *a)
{
    const struct api_server *server = a->server;
    mem_auto struct ledger_validator *all = mem_alloc(REGISTRY_MAX * sizeof(*all));
    size_t count = ledger_validators(server->ledger, all, REGISTRY_MAX);
    json_t *live = json_object();
    for (size_t i = 0; i < MIN(count, REGISTRY_MAX); i++)
        json_object_set_new(live, all[i].name, json_boolean(all[i].live || all[i].self));
    mem_auto char *ranges = pod_ranges_load(server->ledger, server->cluster_cidr);
    json_auto_t *settings = internal_object_get(server->ledger, PARTITION_SETTINGS, PARTITION_SETTINGS_NAME,
                                                (uint8_t[TX_ID_SIZE]){0});
    char chain[2 * TX_ID_SIZE + 1];
    hex_encode(chain, ledger_chain_id(server->ledger), TX_ID_SIZE);
    return json_pack("{ss ss si ss ss ss ss so so so* so* so*}", "server", server->node_name, "chain", chain,
                     "level", (int)ledger_level(server->ledger), "podRanges", ranges, "clusterCIDR",
                     server->cluster_cidr, "serviceCIDR", server->service_cidr, "clusterDomain",
                     server->cluster_domain, "live", live, "urls", a->options.server_urls(a->options.arg),
                     "pins", a->options.pins(a->options.arg), "wireguard",
                     a->options.wireguard ? json_true() : NULL, SETTING_INGRESS_FROM_PODS,
                     json_bool_at(settings, SETTING_INGRESS_FROM_PODS) ? json_true() : NULL);
}

static void follow_members(struct agents *a)
{
    json_t *cluster = describe_cluster(a);
    pthread_mutex_lock(&a->lock);
    json_decref(a->cluster);
    a->cluster = cluster;
    for (struct agent_session *s = a->sessions; s; s = s->next)
        if (s->greeted)
            agents__update_session(s);
    pthread_mutex_unlock(&a->lock);
}

int64_t agents__reconcile(void *agents)
{
    struct agents *a = agents;
    json_auto_t *patches = json_object();
    if (atomic_exchange(&a->members_changed, false))
        follow_members(a);
    pthread_mutex_lock(&a->lock);
    bool pending = plan_claims(a, patches);
    pending |= plan_releases(a, patches);
    pthread_mutex_unlock(&a->lock);
    if (json_object_size(patches))
        write_patches(a, patches);
    return pending ? LOOK_US : RECONCILE_NEVER;
}
