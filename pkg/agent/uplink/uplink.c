/* Start and stop, and what clients ask about other nodes; see uplink.h. */
#include "uplink/uplink_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/partition.h"
#include "codec/json.h"

#include <sys/param.h>
#include <unistd.h>

#define QUESTION_S 10

static struct uplink *uplink_of(struct client *client)
{
    return ((struct uplink_client *)client)->uplink;
}

/* ---- other nodes ---- */

static bool owns(struct client *client, const struct client_resource *kind, const void *work, size_t len)
{
    (void)client, (void)kind, (void)work, (void)len;
    return false;
}

static enum client_liveness liveness(struct client *client, const char *name)
{
    struct uplink *u = uplink_of(client);
    pthread_mutex_lock(&u->lock);
    const json_t *server = json_at(u->state, "live", name);
    json_auto_t *node = server ? NULL : cache_get(cache_feed(u, "nodes"), name);
    bool known = u->mux && (server || node_is_agent(node));
    bool live = json_is_true(server) || !strcmp(kube_condition_status(node, "Ready"), "True");
    pthread_mutex_unlock(&u->lock);
    return !known ? CLIENT_LIVENESS_UNKNOWN : live ? CLIENT_LIVE : CLIENT_DOWN;
}

static void on_members(struct client *base, client_members_fn fn, void *arg)
{
    struct uplink_client *client = (struct uplink_client *)base;
    pthread_mutex_lock(&client->uplink->members_lock);
    client->members_fn = fn;
    client->members_arg = arg;
    pthread_mutex_unlock(&client->uplink->members_lock);
}

/* An agent is on the side of its server. */
static void view(struct client *client, const char *namespace, struct partition_view *out)
{
    struct uplink *u = uplink_of(client);
    pthread_mutex_lock(&u->lock);
    const json_t *now = u->mux ? u->state : NULL;
    *out = (struct partition_view){
        .policy = json_int_or(json_int_or(0, u->state, "policy"), u->state, "policies", namespace ?: ""),
        .members = (uint32_t)json_int_or(1, u->state, "members"),
        .reachable = (uint32_t)json_int_or(0, now, "reachable"),
        .quorum = json_bool_at(now, "quorum"),
        .majority = json_bool_at(now, "majority"),
        .by_witness = json_bool_at(now, "byWitness"),
        .heard_us = u->majority_us ?: -1};
    pthread_mutex_unlock(&u->lock);
}

/* Takes the question. A server that is connected but does not respond has not said yes. */
static bool ask(struct client *client, json_t *question, bool offline_answer)
{
    struct uplink *u = uplink_of(client);
    json_auto_t *answer = NULL;
    pthread_mutex_lock(&u->lock);
    bool online = u->mux;
    pthread_mutex_unlock(&u->lock);
    int rc = uplink__call(u, question, QUESTION_S, &answer, NULL, NULL);
    json_decref(question);
    return rc ? !online && offline_answer : json_is_true(answer);
}

static json_t *question_about(const char *op, const json_t *object)
{
    return json_pack("{ss s{ss ss*}}", "op", op, "metadata", "uid", kube_uid(object), "resourceVersion",
                     json_str(object, "metadata", "resourceVersion"));
}

static bool created_on_this_side(struct client *client, const json_t *object)
{
    return ask(client, question_about("createdOnThisSide", object), false);
}

static bool is_final(struct client *client, const json_t *object)
{
    return ask(client, question_about("final", object), false);
}

/* The contact counts from the question, which is no later than the answer. Servers before 0.11.0 answer with
 * a boolean. */
static bool majority_is_current(struct client *client, int64_t age_us)
{
    struct uplink *u = uplink_of(client);
    int64_t asked_us = clock_mono_us();
    pthread_mutex_lock(&u->lock);
    int64_t online_us = u->online_us;
    bool recent = u->majority_us && asked_us - u->majority_us < age_us && json_bool_at(u->state, "majority");
    pthread_mutex_unlock(&u->lock);
    json_auto_t *question = json_pack("{ss sI}", "op", "majority", "ageUs", (json_int_t)age_us),
                *answer = NULL;
    if (recent || uplink__call(u, question, QUESTION_S, &answer, NULL, NULL))
        return recent;
    pthread_mutex_lock(&u->lock);
    if (json_at(answer, "ageUs") && u->mux && u->online_us == online_us)
        u->majority_us = MAX(u->majority_us, asked_us - json_int_or(0, answer, "ageUs"));
    pthread_mutex_unlock(&u->lock);
    return json_is_true(answer) || json_bool_at(answer, "majority");
}

/* Offline, an agent goes on with what it has cached, and destroys nothing. */
static bool gate_is_open(struct client *client, enum gate_need need, const char *scope)
{
    return ask(client,
               json_pack("{ss ss* sb}", "op", "settled", "scope", strcmp(scope, GATE_LOCAL) ? scope : NULL,
                         "destroys", need == GATE_DESTROY),
               need == GATE_ACT);
}

struct client *uplink_client(struct uplink *u)
{
    static const struct client_partition_ops partition = {.view = view,
                                                          .created_on_this_side = created_on_this_side,
                                                          .is_final = is_final,
                                                          .gate_is_open = gate_is_open,
                                                          .majority_is_current = majority_is_current};
    static const struct client_ops ops = {.request = uplink__request,
                                          .watch_start = uplink__watch_start,
                                          .watch_stop = uplink__watch_stop,
                                          .owns = owns,
                                          .liveness = liveness,
                                          .on_members = on_members,
                                          .partition = &partition};
    struct uplink_client *client = mem_alloc(sizeof(*client));
    pthread_mutex_lock(&u->members_lock);
    *client = (struct uplink_client){.base = {&ops, u->user}, .next = u->clients, .uplink = u};
    u->clients = client;
    pthread_mutex_unlock(&u->members_lock);
    return &client->base;
}

/* ---- what is known ---- */

enum uplink_readiness uplink_readiness(struct uplink *u)
{
    pthread_mutex_lock(&u->lock);
    json_auto_t *node = cache_get(cache_feed(u, u->node_feed), u->o.node_name);
    bool cached = u->state && json_str(node, "spec", "podCIDR") && cache_feed(u, AGENT_OWN_PODS)->known;
    bool current = u->mux && json_equal(json_at(node, "metadata", "annotations", AGENT_SERVER),
                                        json_at(u->state, "server"));
    for (const struct feed *f = u->feeds; f; f = f->next)
        current &= f->current || f->refusal || !f->what.resource;
    pthread_mutex_unlock(&u->lock);
    return !cached ? UPLINK_EMPTY : current ? UPLINK_CURRENT : UPLINK_CACHED;
}

json_t *uplink_state(struct uplink *u)
{
    pthread_mutex_lock(&u->lock);
    json_t *state = json_incref(u->state);
    pthread_mutex_unlock(&u->lock);
    return state;
}

int64_t uplink_return_us(struct uplink *u)
{
    pthread_mutex_lock(&u->lock);
    int64_t since_us = u->mux ? u->return_us : 0;
    pthread_mutex_unlock(&u->lock);
    return since_us;
}

json_t *uplink_node(struct uplink *u)
{
    pthread_mutex_lock(&u->lock);
    json_t *node = cache_get(cache_feed(u, u->node_feed), u->o.node_name);
    pthread_mutex_unlock(&u->lock);
    return node;
}

json_t *uplink_far_nodes(void *uplink)
{
    struct uplink *u = uplink;
    pthread_mutex_lock(&u->lock);
    json_t *far = uplink__far_nodes(u);
    pthread_mutex_unlock(&u->lock);
    return far;
}

/* ---- start and stop ---- */

struct uplink *uplink_start(const struct uplink_options *options)
{
    struct uplink *u = mem_alloc(sizeof(*u));
    *u = (struct uplink){.o = *options,
                         .user = mem_printf("system:node:%s", options->node_name),
                         .node_feed = mem_printf("nodes//%s", options->node_name),
                         .members_lock = PTHREAD_MUTEX_INITIALIZER,
                         .lock = PTHREAD_MUTEX_INITIALIZER,
                         .changed = PTHREAD_COND_INITIALIZER,
                         .offline_us = clock_mono_us(),
                         .errors = json_object(),
                         .unreported = json_object(),
                         .deliveries_end = &u->deliveries};
    worker_init(&u->dialer, uplink__dial, u);
    worker_init(&u->dispatcher, uplink__dispatch, u);
    worker_init(&u->saver, cache_maintain, u);
    const char *const always[] = {CACHE_STATE,  CACHE_TOKENS, AGENT_OWN_PODS,
                                  u->node_feed, "nodes",      "services"};
    for (size_t i = 0; i < sizeof(always) / sizeof(*always); i++)
        cache_open(u, always[i]);
    cache_load(u);
    u->state = cache_get(cache_feed(u, CACHE_STATE), CACHE_STATE);
    if (options->status_file)
        unlink(options->status_file);
    u->probe = (struct watchdog_probe){
        .name = "the watch dispatcher", .lock = &u->lock, .has_work = uplink__has_deliveries, .arg = u};
    watchdog_add(&u->probe);
    worker_start(&u->dispatcher, "uplink-watches");
    worker_start(&u->saver, "uplink-cache");
    worker_start(&u->dialer, "uplink-dial");
    return u;
}

void uplink_disconnect(struct uplink *u)
{
    worker_stop(&u->dialer);
    worker_stop(&u->saver);
    pthread_mutex_lock(&u->lock);
    uplink__hang_up(u);
    cache_hasten_saves(u);
    pthread_mutex_unlock(&u->lock);
    cache_maintain(u);
}

void uplink_free(struct uplink *u)
{
    pthread_mutex_lock(&u->lock);
    while (u->threads)
        pthread_cond_wait(&u->changed, &u->lock);
    pthread_mutex_unlock(&u->lock);
    worker_stop(&u->dispatcher);
    watchdog_remove(&u->probe);
    while (u->feeds)
        cache_drop(u, u->feeds);
    for (struct uplink_client *client; (client = u->clients); free(client))
        u->clients = client->next;
    if (u->o.status_file)
        unlink(u->o.status_file);
    worker_free(&u->dialer);
    worker_free(&u->dispatcher);
    worker_free(&u->saver);
    json_decref(u->round);
    json_decref(u->state);
    json_decref(u->errors);
    json_decref(u->unreported);
    free(u->user);
    free(u->node_feed);
    free(u);
}
