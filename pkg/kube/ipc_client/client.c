/* The requests and questions of a client; see ipc_client.h. */
#include "ipc_client/ipc_client_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#define VIEWS_MAX 4096 /* more namespaces than a node has pods */

json_t *ipc_client__call(const struct ipc_client *c, enum ipc_client_call call, json_t *arguments)
{
    return json_pack("{ss ss si si so*}", "op", IPC_CLIENT_OP, "user", c->user, "rights", c->o.rights, "call",
                     call, "arguments", arguments);
}

/* NULL: there is no reply. */
static json_t *ask(struct client *client, enum ipc_client_call call, json_t *arguments)
{
    const struct ipc_client *c = (struct ipc_client *)client;
    return ipc_ask(c->o.ipc, ipc_client__call(c, call, arguments), IPC_GIVE_UP);
}

static bool ask_whether(struct client *client, enum ipc_client_call call, json_t *arguments, bool offline)
{
    json_auto_t *answer = ask(client, call, arguments);
    return answer ? json_is_true(answer) : offline;
}

static int request(struct client *client, const struct client_request *r, json_t **out, struct err *err)
{
    const struct ipc_client *c = (struct ipc_client *)client;
    json_t *arguments = ipc_client__encode_request(r);
    struct ipc_reply reply;
    json_object_set_new(arguments, "quiet", json_boolean(!out));
    int rc = ipc_call(c->o.ipc, ipc_client__call(c, CALL_REQUEST, arguments), IPC_GIVE_UP, &reply, err);
    if (reply.lost)
        rc = c->o.offline(c->o.arg, r, &reply.value, err);
    if (!rc && out)
        *out = reply.value;
    else
        json_decref(reply.value);
    return rc;
}

/* With the lock. The policy stays, and so does the time of the last contact, from which pods are fenced. What
 * is not known is taken to be what fences them: Strict, with other members. */
static struct partition_view offline_view(const struct ipc_client *c, const char *namespace)
{
    const json_t *own = json_at(c->views, namespace), *known = own ?: json_at(c->views, "");
    if (!known)
        return (struct partition_view){PARTITION_STRICT, .members = 2, .minority_since_us = -1,
                                       .heard_us = -1};
    struct partition_view last = ipc_client__decode_view(known);
    return (struct partition_view){.policy = own ? last.policy : PARTITION_STRICT,
                                   .members = last.members,
                                   .minority_since_us = last.minority_since_us ?: last.heard_us,
                                   .heard_us = last.heard_us};
}

static void view(struct client *client, const char *namespace, struct partition_view *out)
{
    struct ipc_client *c = (struct ipc_client *)client;
    json_auto_t *answer = ask(client, CALL_VIEW, json_pack("{ss*}", "namespace", namespace));
    pthread_mutex_lock(&c->lock);
    if (answer && json_object_size(c->views) >= VIEWS_MAX) /* the oldest goes */
        json_object_del(c->views, json_object_iter_key(json_object_iter(c->views)));
    if (answer) {
        json_object_del(c->views, namespace ?: "");
        json_object_set(c->views, namespace ?: "", answer);
    }
    *out = answer ? ipc_client__decode_view(answer) : offline_view(c, namespace ?: "");
    pthread_mutex_unlock(&c->lock);
}

static json_t *version_of(const json_t *object)
{
    return json_pack("{s{ss ss*}}", "metadata", "uid", kube_uid(object), "resourceVersion",
                     json_str(object, "metadata", "resourceVersion"));
}

static bool created_on_this_side(struct client *client, const json_t *object)
{
    return ask_whether(client, CALL_CREATED_ON_THIS_SIDE, version_of(object), false);
}

static bool is_final(struct client *client, const json_t *object)
{
    return ask_whether(client, CALL_IS_FINAL, version_of(object), false);
}

static bool gate_is_open(struct client *client, enum gate_need need, const char *scope)
{
    return ask_whether(client, CALL_GATE, json_pack("{si ss*}", "need", need, "scope", scope),
                       need == GATE_ACT);
}

static bool majority_is_current(struct client *client, int64_t age_us)
{
    return ask_whether(client, CALL_MAJORITY_IS_CURRENT, json_pack("{sI}", "ageUs", (json_int_t)age_us),
                       false);
}

static void require_proof(struct client *client)
{
    json_decref(ask(client, CALL_REQUIRE_PROOF, NULL));
}

static enum client_liveness liveness(struct client *client, const char *node)
{
    json_auto_t *answer = ask(client, CALL_LIVENESS, json_pack("{ss}", "node", node));
    return answer ? (enum client_liveness)json_integer_value(answer) : CLIENT_LIVENESS_UNKNOWN;
}

/* The work of the cluster is the control plane's. */
static bool owns(struct client *client, const struct client_resource *kind, const void *work, size_t len)
{
    (void)client, (void)kind, (void)work, (void)len;
    return false;
}

struct client *ipc_client_new(const struct ipc_client_options *options)
{
    static const struct client_partition_ops partition = {.view = view,
                                                          .created_on_this_side = created_on_this_side,
                                                          .is_final = is_final,
                                                          .gate_is_open = gate_is_open,
                                                          .majority_is_current = majority_is_current,
                                                          .require_proof = require_proof};
    static const struct client_ops ops = {.request = request,
                                          .watch_start = ipc_client__watch,
                                          .watch_start_metadata = ipc_client__watch_metadata,
                                          .watch_stop = ipc_client__watch_stop,
                                          .owns = owns,
                                          .liveness = liveness,
                                          .on_members = ipc_client__on_members,
                                          .partition = &partition};
    struct ipc_client *c = mem_alloc(sizeof(*c));
    char *user = mem_strdup(options->user);
    *c = (struct ipc_client){.base = {&ops, user},
                             .o = *options,
                             .user = user,
                             .lock = PTHREAD_MUTEX_INITIALIZER,
                             .changed = PTHREAD_COND_INITIALIZER,
                             .views = json_object(),
                             .events_fd = -1};
    return &c->base;
}

void ipc_client_free(struct client *client)
{
    struct ipc_client *c = (struct ipc_client *)client;
    ipc_client__stop_events(c);
    json_decref(c->views);
    free(c->user);
    free(c);
}
