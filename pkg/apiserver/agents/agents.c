/* The agents of the cluster, as their Nodes describe them; see agents.h. */
#include "agents/agents_internal.h"

#include "base/mem.h"
#include "client/agent_node.h"
#include "codec/json.h"
#include "context/rate_limit.h"
#include "request/local.h"

struct agent_session *agents__find(const struct agents *a, const char *name)
{
    struct agent_session *s = a->sessions;
    while (s && !(s->greeted && !strcmp(s->name, name)))
        s = s->next;
    return s;
}

const char *agents__annotation(const struct agents *a, const char *name, const char *annotation)
{
    return kube_annotation(json_object_get(a->nodes, name), annotation) ?: "";
}

static void on_members(void *arg)
{
    struct agents *a = arg;
    a->members_changed = true;
    reconciler_wake(a->reconciler);
}

static void start_reconciler(struct agents *a)
{
    static const char *const groups[] = {"system:masters", "system:authenticated"};
    a->client = api_local_client(a->server, "system:apiserver", groups, 2);
    api_local_client_take_turns(a->client);
    a->members_changed = true;
    a->reconciler = reconciler_new(&(struct reconciler_options){"agents", a->client, .arg = a,
                                                                .pass = agents__reconcile, .resident = true});
    reconciler_follow_members(a->reconciler, on_members);
    reconciler_wake(a->reconciler);
}

/* Takes node, which is NULL for one that is gone. Returns whether the route to it may have changed. */
static bool note_node(struct agents *a, const char *name, json_t *node)
{
    const json_t *before = json_object_get(a->nodes, name);
    bool replaced = strcmp(kube_uid(before), kube_uid(node)) != 0;
    /* Its feeds depend on this, and begin again with the next connection. */
    bool relabelled =
        node_is_allowed(before, AGENT_ALLOW_REPLICAS) != node_is_allowed(node, AGENT_ALLOW_REPLICAS);
    bool moved =
        strcmp(agents__annotation(a, name, AGENT_SITE), kube_annotation(node, AGENT_SITE) ?: "") != 0;
    if (node)
        json_object_set_new(a->nodes, name, node);
    else
        json_object_del(a->nodes, name);
    for (struct agent_session *s = a->sessions; s; s = s->next) {
        if (strcmp(s->name, name) != 0)
            continue;
        if (replaced || relabelled)
            mux_close(s->mux);
        else if (s->greeted)
            agents__update_session(s);
    }
    return replaced || moved;
}

static json_t *metadata_of(const json_t *node)
{
    return json_pack("{so}", "metadata", json_deep_copy(json_at(node, "metadata")));
}

static void note_own_node(struct agents *a, const json_t *node)
{
    pthread_mutex_lock(&a->lock);
    json_decref(a->own_node);
    a->own_node = metadata_of(node);
    pthread_mutex_unlock(&a->lock);
}

static void on_node(void *arg, enum client_event event, const json_t *node)
{
    struct agents *a = arg;
    bool agent = node_is_agent(node);
    if (node && !strcmp(kube_name(node), a->server->node_name))
        note_own_node(a, node);
    if (agent && !a->client)
        start_reconciler(a);
    if (!node || !a->client)
        return;
    json_t *kept = agent && event != CLIENT_DELETED && !kube_deleting(node) ? metadata_of(node) : NULL;
    pthread_mutex_lock(&a->lock);
    bool rerouted = note_node(a, kube_name(node), kept);
    pthread_mutex_unlock(&a->lock);
    if (!agent) /* a server's URL and its metered mark come from its Node */
        a->members_changed = true;
    reconciler_wake(a->reconciler);
    pthread_rwlock_rdlock(&a->listener_lock);
    if (rerouted && a->listener.routes_changed)
        a->listener.routes_changed(a->listener.arg);
    pthread_rwlock_unlock(&a->listener_lock);
}

char *agents_server_of(struct agents *a, const char *node)
{
    pthread_mutex_lock(&a->lock);
    char *server = !json_object_get(a->nodes, node) ? NULL
                   : agents__find(a, node) && !*agents__annotation(a, node, AGENT_SERVER)
                       ? mem_strdup(a->server->node_name)
                       : mem_strdup(agents__annotation(a, node, AGENT_SERVER));
    pthread_mutex_unlock(&a->lock);
    return server;
}

int agents_open(struct agents *a, const char *node, const json_t *request, bool duplex, int *fd,
                struct err *err)
{
    pthread_mutex_lock(&a->lock);
    struct agent_session *s = agents__find(a, node);
    *fd = s ? mux_open(s->mux, request, duplex) : -1;
    pthread_mutex_unlock(&a->lock);
    return *fd < 0 ? err_set(err, ERR_UNAVAILABLE, "agent %s is not connected", node) : 0;
}

struct agents *agents_new(struct api_server *server, peer_rpc_dial_fn dial, agents_kubelet_fn serve_kubelet)
{
    struct agents *a = mem_alloc(sizeof(*a));
    *a = (struct agents){.server = server,
                         .dial = dial,
                         .serve_kubelet = serve_kubelet,
                         .lock = PTHREAD_MUTEX_INITIALIZER,
                         .ended = PTHREAD_COND_INITIALIZER,
                         .listener_lock = PTHREAD_RWLOCK_INITIALIZER,
                         .nodes = json_object()};
    agents__init_limits(a);
    return a;
}

void agents_start(struct agents *a, const struct agents_options *options)
{
    pthread_mutex_lock(&a->lock);
    a->options = *options;
    a->accepts = true;
    pthread_mutex_unlock(&a->lock);
    a->watch = client_watch_start_metadata(options->watch_client, &kube_nodes, on_node, a);
}

/* The Nodes go on naming this server: after a reload the agents are back at once. */
void agents_stop(struct agents *a)
{
    if (a->watch)
        client_watch_stop(a->watch);
    if (!a->client)
        return;
    reconciler_stop(a->reconciler);
    pthread_mutex_lock(&a->lock);
    a->accepts = false;
    for (struct agent_session *s = a->sessions; s; s = s->next)
        mux_close(s->mux);
    while (a->threads)
        pthread_cond_wait(&a->ended, &a->lock);
    pthread_mutex_unlock(&a->lock);
    reconciler_free(a->reconciler);
    api_local_client_free(a->client);
}

void agents_free(struct agents *a)
{
    rate_limit_free(a->requests);
    rate_limit_free(a->renewals);
    json_decref(a->nodes);
    json_decref(a->own_node);
    json_decref(a->absent);
    json_decref(a->cluster);
    free(a);
}
