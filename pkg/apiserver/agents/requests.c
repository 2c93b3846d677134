/* Serves the streams that an agent opens: requests to the API, and downloads of images and binaries. */
#include "agents/agents_internal.h"

#include "agents/upgrade_plan.h"
#include "base/mem.h"
#include "client/partition.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "image/image_name.h"
#include "ledger/metered.h"
#include "mux/reply.h"

#include <poll.h>

/* ---- the API ---- */

static bool reports_upgrade(const struct client_request *r)
{
    return r->verb == CLIENT_UPDATE && !strcmp(r->resource.resource, "configmaps") &&
           !strcmp(r->namespace ?: "", ORDER_NAMESPACE) && !strcmp(r->name, ORDER_NAME);
}

static int report_upgrade(const struct agent_session *s, const json_t *order, struct err *err)
{
    json_auto_t *patch = upgrade_plan_report(order, s->name);
    return client_patch(s->agents->client, &kube_configmaps, NULL, ORDER_NAMESPACE, ORDER_NAME,
                        CLIENT_PATCH_MERGE, patch, NULL, err);
}

static int run_request(const struct agent_session *s, const json_t *value, json_t **out, struct err *err)
{
    struct client_request request;
    if (agents_charge(s->agents, s->name, json_dumpb(value, NULL, 0, JSON_COMPACT), true, err) ||
        agent_api_decode(&request, value, err))
        return err->code;
    int rc = reports_upgrade(&request)
                 ? report_upgrade(s, request.body, err)
                 : client_do(s->client, &request, json_bool_at(value, "quiet") ? NULL : out, err);
    agents__audit(s, json_str(value, "verb"), &request, rc);
    return rc;
}

static bool has_current_majority(struct client *client)
{
    struct partition_view view;
    bool current = client_majority_is_current(client, PARTITION_CURRENT_US);
    client_partition(client, NULL, &view);
    return current && view.majority;
}

static int answer(const struct agent_session *s, const json_t *request, json_t **out, struct err *err)
{
    const char *op = json_str_or_empty(request, "op");
    if (!strcmp(op, "api"))
        return run_request(s, request, out, err);
    if (!strcmp(op, "final"))
        *out = json_boolean(client_is_final(s->client, request));
    else if (!strcmp(op, "createdOnThisSide"))
        *out = json_boolean(client_created_on_this_side(s->client, request));
    else if (!strcmp(op, "majority"))
        *out = json_boolean(has_current_majority(s->client));
    else if (!strcmp(op, "settled"))
        *out = json_boolean(merge_gate_is_open(s->client,
                                               json_bool_at(request, "destroys") ? GATE_DESTROY : GATE_ACT,
                                               json_str(request, "scope") ?: GATE_LOCAL));
    else
        return err_set(err, ERR_METHOD, "this server does not know the operation \"%.40s\"", op);
    return 0;
}

/* ---- downloads ---- */

#define DOWNLOAD_POLL_MS 100

static void add_images(json_t *images, const json_t *pod)
{
    static const char *const lists[] = {"containers", "initContainers", "ephemeralContainers", "volumes"};
    for (size_t k = 0; k < sizeof(lists) / sizeof(*lists); k++) {
        size_t i;
        const json_t *item;
        json_array_foreach(json_at(pod, "spec", lists[k]), i, item)
        {
            const char *image = json_str(item, "image") ?: json_str(item, "image", "reference");
            mem_auto char *used = image ? image_name_full(image) : NULL;
            if (used)
                json_object_set_new(images, used, json_true());
        }
    }
}

/* The full names of its pods' images, as members of a new object. It chooses those of static pods itself. */
static json_t *images_of(const struct agent_session *s)
{
    mem_auto char *selector = mem_printf("spec.nodeName=%s", s->name);
    json_t *images = json_object();
    json_auto_t *pods = NULL;
    struct err err;
    size_t i;
    const json_t *pod;
    client_list(s->agents->client, &kube_pods, NULL, NULL, selector, &pods, &err);
    json_array_foreach(pods, i, pod)
    {
        if (!kube_annotation(pod, "kubernetes.io/config.mirror"))
            add_images(images, pod);
    }
    return images;
}

static bool runs_image(const struct agent_session *s, const char *name)
{
    json_auto_t *images = images_of(s);
    return json_bool_at(images, name);
}

static bool is_about_backups(const char *service)
{
    return !strcmp(service, AGENT_BACKUP_CHUNKS) || !strcmp(service, AGENT_BACKUP_NOW);
}

/* The server that has the layers checks them against the "images" of the question. */
static bool may_ask(const struct agent_session *s, const char *service, const json_t *question)
{
    if (!strcmp(service, "image-offer"))
        return json_bool_at(question, "imported") || runs_image(s, json_str_or_empty(question, "name"));
    return !strcmp(service, "image-blobs") || !strcmp(service, AGENT_WAKE_SERVICE) ||
           is_about_backups(service) ||
           (!strcmp(service, "blobs") && !strcmp(json_str_or_empty(question, "shelf"), ORDER_SHELF));
}

static bool is_download(const json_t *request)
{
    const char *service = json_str_or_empty(request, "service");
    return !strcmp(service, "blobs") || !strcmp(service, "image-blobs");
}

/* Whose bandwidth limit the source applies: this server's, if the download crosses a link that it limits. */
static const char *limited_node(const struct agent_session *s, const char *source)
{
    const struct api_server *server = s->agents->server;
    json_auto_t *self = ledger_read_node(server->ledger, server->node_name, false);
    json_auto_t *other = ledger_read_node(server->ledger, source, false);
    bool relays = strcmp(source, server->node_name) != 0;
    return relays && metered_link(self, other) && (metered_limit(self) || metered_limit(other))
               ? server->node_name
               : s->name;
}

static int open_service(const struct agent_session *s, const json_t *request, int *fd, struct err *err)
{
    struct api_server *server = s->agents->server;
    const char *node = json_str_or_empty(request, "node"), *service = json_str_or_empty(request, "service");
    json_auto_t *question = json_copy(json_at(request, "question"));
    pthread_mutex_lock(&s->agents->lock);
    bool is_server = json_at(s->agents->cluster, "live", node) != NULL;
    pthread_mutex_unlock(&s->agents->lock);
    if (!may_ask(s, service, question) && !agents__admit_replica_request(s, &service, question))
        return err_set(err, ERR_METHOD, "agents may not make this request to \"%.40s\"", service);
    if (!is_server)
        return err_set(err, ERR_NOT_FOUND, "agents download only from servers");
    if (!json_is_object(question))
        return err_set(err, ERR_BAD_REQUEST, "the question is not an object");
    json_object_set_new(question, "forAgent", json_true());
    if (is_about_backups(service))
        json_set_str(question, "agent", s->name);
    if (!strcmp(service, "image-blobs"))
        json_object_set_new(question, "images", images_of(s));
    if (is_download(request) || json_at(question, "bulkFor"))
        json_set_str(question, "bulkFor", limited_node(s, node));
    return strcmp(node, server->node_name) ? s->agents->dial(server, node, service, question, fd, err)
                                           : peer_rpc_answer(server->neighbours, service, question, fd, err);
}

static void serve(struct agent_session *session, const json_t *request, int fd)
{
    json_auto_t *result = NULL;
    flow_auto_fd int source = -1;
    struct err err = {0};
    int rc = strcmp(json_str_or_empty(request, "op"), "rpc") ? answer(session, request, &result, &err)
                                                             : open_service(session, request, &source, &err);
    mux_reply(fd, rc, result, &err);
    if (source >= 0)
        mux_copy(fd, source);
}

/* False: the agent has closed the stream meanwhile. */
static bool await_download(struct agent_session *s, int fd)
{
    while (sem_trywait(&s->downloads))
        if (poll(&(struct pollfd){.fd = fd}, 1, DOWNLOAD_POLL_MS) > 0)
            return false;
    return true;
}

void agents__serve(void *session, const json_t *request, int fd)
{
    struct agent_session *s = session;
    if (!s->began || (is_download(request) && !await_download(s, fd)))
        return;
    serve(s, request, fd);
    if (is_download(request))
        sem_post(&s->downloads);
}
