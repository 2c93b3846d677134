/* See usage.h. */
#include "usage/usage_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "blob/peer_rpc.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/agent_identity.h"
#include "context/object_bytes.h"
#include "context/partition_state.h"
#include "usage/ring.h"
#include "usage/sampler.h"

#define PATIENCE_S 5
#define AT_ONCE 16

struct fetch {
    struct api_server *server;
    const struct usage_query *query;
    struct usage_source *sources;
    struct usage_result *answers; /* the series of each source */
};

json_t *usage_stored_object(struct api_server *server, const struct resource_key *key)
{
    const struct state_store_ops *ops = ledger_store_ops(api_ledger(server));
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(api_ledger(server)));
    struct state_object stored;
    json_t *object = ops->get(snapshot, key, &stored, NULL) ? NULL : object_parse_shown(server, &stored);
    ops->snapshot_end(snapshot);
    return object;
}

static enum usage_node_state state_of(const struct partition_state *cluster, const char *node)
{
    for (const struct partition_member *m = cluster->members; m < cluster->members + cluster->count; m++)
        if (!strcmp(m->name, node))
            return m->self || m->reachable ? USAGE_NODE_OK : USAGE_NODE_UNREACHABLE;
    return USAGE_NODE_UNSUPPORTED;
}

static enum usage_node_state state_of_agent(const struct partition_state *cluster, const json_t *agent)
{
    bool connected = state_of(cluster, kube_annotation(agent, AGENT_SERVER) ?: "") == USAGE_NODE_OK;
    return connected ? USAGE_NODE_OK : USAGE_NODE_UNREACHABLE;
}

static void find_sources(struct usage_result *result, struct api_server *server, const char *only)
{
    struct partition_state cluster = api_partition_state(server);
    const struct state_store_ops *ops = ledger_store_ops(api_ledger(server));
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(api_ledger(server)));
    buf_auto struct buf prefix = BUF_INIT;
    key_encode(&prefix, &(struct resource_key){"", "nodes", "", ""});
    struct state_iter *iter = ops->iter_begin(snapshot, prefix.data, prefix.len, NULL, 0);
    for (struct state_object node; ops->iter_next(iter, &node);) {
        if (only && strcmp(only, node.key.name) != 0)
            continue;
        json_auto_t *agent = agent_find_in(server, snapshot, node.key.name);
        result->sources =
            mem_reallocarray(result->sources, result->source_count + 1, sizeof(*result->sources));
        result->sources[result->source_count++] = (struct usage_source){
            .node = mem_strdup(node.key.name),
            .state = agent ? state_of_agent(&cluster, agent) : state_of(&cluster, node.key.name)};
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    free(cluster.members);
}

static int read_answer(struct peer_rpc_call *call, size_t points, struct usage_source *source,
                       struct usage_result *answer, struct err *err)
{
    json_auto_t *head = NULL;
    int rc = peer_rpc_read_json(peer_rpc_source(call), &head, err);
    size_t count = (size_t)json_int_or(0, head, "count");
    if (count && count > USAGE_ANSWER_POINTS_MAX / points)
        return err_set(err, ERR_CORRUPT, "the response has too many series");
    while (!rc && answer->count < count) {
        json_auto_t *series = NULL;
        rc = peer_rpc_read_json(peer_rpc_source(call), &series, err);
        json_object_set_new(series, "node", json_string(source->node)); /* it speaks for no other */
        if (!rc)
            usage_result_add(answer, usage_series_from_json(series, points));
    }
    rc = rc ?: peer_rpc_finish(call, err);
    if (!rc)
        usage_source_from_json(source, head);
    return rc;
}

static void ask(void *arg, size_t i)
{
    struct fetch *f = arg;
    struct usage_source *source = &f->sources[i];
    if (source->state != USAGE_NODE_OK)
        return;
    json_auto_t *question = usage_query_to_json(f->query);
    struct peer_rpc_call *call = NULL;
    struct err err;
    int rc =
        peer_rpc_ask(api_peer_rpc(f->server), source->node, USAGE_SERVICE, question, PATIENCE_S, &call, &err);
    rc = rc ?: read_answer(call, f->query->window.points, source, &f->answers[i], &err);
    peer_rpc_hang_up(call);
    if (!rc)
        return;
    log_debug("usage", "cannot get the series of node %s: %s", source->node, err.message);
    source->state = rc == ERR_METHOD ? USAGE_NODE_UNSUPPORTED : USAGE_NODE_UNREACHABLE;
    usage_result_free(&f->answers[i]);
}

struct usage_result usage_fetch(struct api_server *server, const struct usage_query *query)
{
    struct usage_result result = {0};
    find_sources(&result, server, query->node);
    size_t count = result.source_count;
    mem_auto struct usage_result *answers = mem_calloc(count + 1, sizeof(*answers));
    thread_parallel_for(THREAD("usage-fetch"), count, AT_ONCE, ask,
                        &(struct fetch){server, query, result.sources, answers});
    for (struct usage_result *answer = answers; answer < answers + count; answer++) {
        for (size_t i = 0; i < answer->count; i++)
            usage_result_add(&result, answer->series[i]);
        free(answer->series);
    }
    return result;
}

int usage_authorize(struct api_server *server, const struct api_user *user, struct usage_query *query,
                    struct err *err)
{
    bool of_nodes = query->subject == USAGE_OF_NODES;
    const char *name = of_nodes ? query->node : query->pod;
    struct rbac_attributes right = {.verb = name ? "get" : "list",
                                    .group = "metrics.k8s.io",
                                    .resource = of_nodes ? "nodes" : "pods",
                                    .subresource = "",
                                    .namespace = "",
                                    .name = name ?: ""};
    if (!api_authorize(server, user, &right, NULL))
        return 0;
    right.namespace = of_nodes ? "" : query->namespace ?: "";
    int rc = api_authorize(server, user, &right, err);
    if (rc)
        return rc;
    json_auto_t *namespace =
        usage_stored_object(server, &(struct resource_key){"", "namespaces", "", right.namespace});
    query->not_before_s = namespace ? kube_created(namespace) / 1000000 : INT64_MAX;
    return 0;
}
