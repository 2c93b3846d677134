/* Serves the streams that an agent opens: requests to the API, and to other nodes (services.c). */
#include "agents/agents_internal.h"

#include "base/clock.h"
#include "client/agent_node.h"
#include "client/partition.h"
#include "codec/json.h"
#include "context/partition.h"
#include "helpers/partition/eviction.h"
#include "mux/reply.h"

#include <poll.h>
#include <sys/param.h>

#define DOWNLOAD_POLL_MS 100
#define CONTACT_AGE_MIN_US INT64_C(2000000) /* each younger one may cost a probe of a metered link */

static int run_request(const struct agent_session *s, const json_t *value, json_t **out, struct err *err)
{
    struct client_request request;
    if (agents_charge(s->agents, s->name, json_dumpb(value, NULL, 0, JSON_COMPACT), true, err) ||
        agent_api_decode(&request, value, err))
        return err->code;
    agents_delegate_fn *delegate = agents__delegate_for(&request);
    json_t **wanted = json_bool_at(value, "quiet") ? NULL : out;
    int rc = delegate ? delegate(s, &request, wanted, err) : client_do(s->client, &request, wanted, err);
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

static bool is_tainted_unreachable(const json_t *node)
{
    const json_t *taints = json_at(node, "spec", "taints");
    for (size_t i = 0; i < json_array_size(taints); i++)
        if (!strcmp(json_str_or_empty(json_array_get(taints, i), "key"), EVICTION_UNREACHABLE_TAINT))
            return true;
    return false;
}

/* For fencing, "ageUs" says how long ago the majority had the agent as reachable for certain. */
static json_t *describe_contact(const struct agent_session *s, int64_t age_us)
{
    struct api_server *server = s->agents->server;
    struct partition_view view;
    json_auto_t *node = NULL;
    api_require_proof_of_contact(server);
    bool current = api_majority_is_current(server, age_us);
    api_partition_view(server, NULL, &view);
    client_get_lean(s->agents->client, &kube_nodes, NULL, s->name, &node, &(struct err){0});
    json_t *contact = json_pack("{sb}", "majority", current && view.majority);
    if (view.majority && !view.by_witness && !is_tainted_unreachable(node) &&
        !strcmp(kube_annotation(node, AGENT_SERVER) ?: "", server->node_name))
        json_set_int(contact, "ageUs", clock_mono_us() - view.heard_us);
    return contact;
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
    else if (!strcmp(op, "majority") && json_at(request, "ageUs"))
        *out = describe_contact(s, MAX(json_int_or(0, request, "ageUs"), CONTACT_AGE_MIN_US));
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

static void serve_kubelet_port(const struct agent_session *s, int fd)
{
    flow_auto_fd int connection = -1;
    struct err err = {0};
    int rc = s->agents->serve_kubelet(s->agents->server, s->name, s->address, &connection, &err);
    mux_reply(fd, rc, NULL, &err);
    if (!rc)
        mux_join(fd, connection);
}

static void serve(struct agent_session *session, const json_t *request, int fd)
{
    json_auto_t *result = NULL;
    flow_auto_fd int source = -1;
    struct err err = {0};
    int rc = strcmp(json_str_or_empty(request, "op"), "rpc")
                 ? answer(session, request, &result, &err)
                 : agents__open_service(session, request, &source, &err);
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
    if (!s->began || (agents__is_download(request) && !await_download(s, fd)))
        return;
    if (!strcmp(json_str_or_empty(request, "op"), AGENT_KUBELET_OP))
        serve_kubelet_port(s, fd);
    else
        serve(s, request, fd);
    if (agents__is_download(request))
        sem_post(&s->downloads);
}
