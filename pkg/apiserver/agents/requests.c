/* Serves the streams that an agent opens: requests to the API, and downloads of images and binaries. */
#include "agents/agents_internal.h"

#include "agents/upgrade_plan.h"
#include "base/mem.h"
#include "client/partition.h"
#include "codec/json.h"
#include "image/image_name.h"
#include "mux/reply.h"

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

static int answer(const struct agent_session *s, const json_t *request, json_t **out, struct err *err)
{
    const char *op = json_str_or_empty(request, "op");
    if (!strcmp(op, "api"))
        return run_request(s, request, out, err);
    if (!strcmp(op, "final"))
        *out = json_boolean(client_is_final(s->client, request));
    else if (!strcmp(op, "createdOnThisSide"))
        *out = json_boolean(client_created_on_this_side(s->client, request));
    else if (!strcmp(op, "settled"))
        *out =
            json_boolean(json_str(request, "scope") ? client_settled_in(s->client, json_str(request, "scope"))
                                                    : client_settled(s->client));
    else
        return err_set(err, ERR_METHOD, "this server does not know the operation \"%.40s\"", op);
    return 0;
}

/* ---- downloads ---- */

static bool uses_repository(const json_t *pod, const char *repository)
{
    static const char *const lists[] = {"containers", "initContainers", "ephemeralContainers", "volumes"};
    for (size_t k = 0; k < sizeof(lists) / sizeof(*lists); k++) {
        size_t i;
        const json_t *item;
        json_array_foreach(json_at(pod, "spec", lists[k]), i, item)
        {
            const char *image = json_str(item, "image") ?: json_str(item, "image", "reference");
            mem_auto char *used = image ? image_name_repository(image) : NULL;
            if (used && !strcmp(used, repository))
                return true;
        }
    }
    return false;
}

/* An agent chooses the images of its static pods itself, so those give it no right. */
static bool runs_image(const struct agent_session *s, const char *image)
{
    mem_auto char *selector = mem_printf("spec.nodeName=%s", s->name),
                  *repository = image_name_repository(image);
    json_auto_t *pods = NULL;
    struct err err;
    size_t i;
    const json_t *pod;
    client_list(s->agents->client, &kube_pods, NULL, NULL, selector, &pods, &err);
    json_array_foreach(pods, i, pod)
    {
        if (!kube_annotation(pod, "kubernetes.io/config.mirror") && uses_repository(pod, repository))
            return true;
    }
    return false;
}

/* Layers are asked for by their digests, which an agent learns from an offer. */
static bool may_ask(const struct agent_session *s, const char *service, const json_t *question)
{
    if (!strcmp(service, "image-offer"))
        return json_bool_at(question, "imported") || runs_image(s, json_str_or_empty(question, "name"));
    return !strcmp(service, "image-blobs") ||
           (!strcmp(service, "blobs") && !strcmp(json_str_or_empty(question, "shelf"), ORDER_SHELF));
}

static int open_service(const struct agent_session *s, const json_t *request, int *fd, struct err *err)
{
    struct api_server *server = s->agents->server;
    const char *node = json_str_or_empty(request, "node"), *service = json_str_or_empty(request, "service");
    json_auto_t *question = json_copy(json_at(request, "question"));
    if (json_at(question, "bulkFor")) /* whose bandwidth limit applies */
        json_set_str(question, "bulkFor", s->name);
    pthread_mutex_lock(&s->agents->lock);
    bool is_server = json_at(s->agents->cluster, "live", node) != NULL;
    pthread_mutex_unlock(&s->agents->lock);
    if (!may_ask(s, service, question) && !agents__admit_replica_request(s, &service, question))
        return err_set(err, ERR_METHOD, "agents may not make this request to \"%.40s\"", service);
    if (!is_server)
        return err_set(err, ERR_NOT_FOUND, "agents download only from servers");
    return strcmp(node, server->node_name) ? s->agents->dial(server, node, service, question, fd, err)
                                           : peer_rpc_answer(server->neighbours, service, question, fd, err);
}

void agents__serve(void *session, const json_t *request, int fd)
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
