/* See http_agent.h. */
#include "http/proxy/http_agent.h"

#include "agents/agents.h"
#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "context/agent_identity.h"
#include "context/partition.h"
#include "http/paths/http_kubelet.h"
#include "http/paths/http_peer_rpc.h"
#include "mux/mux.h"
#include "mux/reply.h"
#include "object/registry.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#define REPLY_S 60

static bool wants_other_chain(struct http_request *request)
{
    const char *wanted = http_argument(request, "chain");
    char own[2 * TX_ID_SIZE + 1];
    hex_encode(own, ledger_chain_id(request->http->server->ledger), TX_ID_SIZE);
    return wanted && strcmp(wanted, own) != 0;
}

static int accept_agent(struct http_request *request, int *fd, struct err *err)
{
    struct api_server *server = request->http->server;
    const struct api_user user = api_identity_user(request->who);
    struct partition_view view;
    char address[HTTP_ADDRESS_MAX];
    if (strcmp(request->path, AGENT_CONNECT_PATH) != 0)
        return err_set(err, ERR_NOT_FOUND, "the server could not find the requested resource");
    if (!agent_name(&user) || request->impersonator.name)
        return err_set(err, ERR_FORBIDDEN, "forbidden: this path is for agents");
    if (!agent_is_registered(server, &user))
        return err_set(err, ERR_UNAUTHORIZED, "this server does not know agent %s", agent_name(&user));
    if (strcmp(http_header(request, "Upgrade") ?: "", AGENT_PROTOCOL) != 0)
        return err_set(err, ERR_BAD_REQUEST, "an upgrade to " AGENT_PROTOCOL " is required");
    if (wants_other_chain(request))
        return err_set(
            err, ERR_UNAVAILABLE,
            "this server has another history, as after a restore: the agent first tries its other servers");
    if (api_partition_is_behind(server))
        return err_set(err, ERR_UNAVAILABLE, "this server is catching up with the others");
    api_partition_view(server, NULL, &view);
    if (!view.majority && http_argument(request, "majority"))
        return err_set(err, ERR_UNAVAILABLE, "this server is in a minority");
    return agents_accept(server->agents, request->who, agent_name(&user),
                         http_client_address(request, address), request->connection->fd, fd, err);
}

enum MHD_Result http_agent_connect(struct http_request *request)
{
    int fd = -1;
    if (accept_agent(request, &fd, &request->err))
        return http_reply_err(request);
    setsockopt(request->connection->fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){MUX_SEND_BUFFER}, sizeof(int));
    return http_upgrade_join(request, &(struct http_upgrade){.protocol = AGENT_PROTOCOL}, fd);
}

static int open_stream(struct api_server *server, const char *node, const json_t *request, bool duplex,
                       int *fd, struct err *err)
{
    mem_auto char *holder = agents_server_of(server->agents, node);
    if (duplex || !holder || !*holder || !strcmp(holder, server->node_name))
        return agents_open(server->agents, node, request, duplex, fd, err);
    json_auto_t *relayed = json_pack("{ss sO}", "node", node, "request", request);
    return http_peer_rpc_dial_server(server, holder, HTTP_AGENT_RELAY, relayed, fd, err);
}

int http_agent_call(struct api_server *server, const char *node, const json_t *request, bool duplex,
                    json_t **result, int *fd, struct err *err)
{
    int stream = -1;
    int rc = open_stream(server, node, request, duplex, &stream, err)
                 ?: mux_read_reply(stream, REPLY_S, result, err);
    if (!rc && fd)
        *fd = stream;
    else
        flow_close(&stream);
    return rc == ERR_IO ? err_set(err, ERR_UNAVAILABLE, "agent %s did not respond", node) : rc;
}

/* The pod of a PodMetrics, if it is on that node; the caller's. */
static json_t *find_pod(struct api_server *server, const json_t *metrics, const char *node)
{
    buf_auto struct buf text = BUF_INIT;
    mem_auto char *id = mem_printf("pods/%s/%s", kube_namespace(metrics), kube_name(metrics));
    struct agent_feed valid;
    struct err err;
    if (!agent_feed_parse(&valid, id) || api_read_object(server, registry_by_resource("", "v1", "pods"),
                                                         valid.namespace, valid.name, &text, &err))
        return NULL;
    json_auto_t *pod = json_parse_stored(text.data, text.len, NULL);
    return strcmp(json_str_or_empty(pod, "spec", "nodeName"), node) ? NULL : json_incref(pod);
}

int http_agent_usage(struct api_server *server, const char *node, json_t **out, struct err *err)
{
    json_auto_t *request = json_pack("{ss}", "op", "usage"), *usage = NULL;
    int rc = http_agent_call(server, node, request, false, &usage, NULL, err);
    if (rc)
        return rc;
    json_t *own = json_array_get(json_at(usage, "nodes"), 0), *item;
    size_t i;
    *out = json_pack("{s[O*] s[]}", "nodes", strcmp(kube_name(own), node) ? NULL : own, "pods");
    json_array_foreach(json_at(usage, "pods"), i, item)
    {
        json_auto_t *pod = find_pod(server, item, node);
        if (!pod)
            continue;
        json_object_del(json_at(item, "metadata"), "labels");
        json_object_set(json_at(item, "metadata"), "labels", json_at(pod, "metadata", "labels"));
        json_array_append(json_at(*out, "pods"), item);
    }
    return 0;
}

/* The agent does not choose the content type. */
static int fetch_report(struct http_work *work, const char *node, const char *path)
{
    struct http_request *request = work->request;
    json_auto_t *question = json_pack("{ss ss}", "op", "report", "path", path), *text = NULL;
    if (!question)
        return err_set(&request->err, ERR_NOT_FOUND, "the server could not find the requested resource");
    int rc = http_agent_call(request->http->server, node, question, false, &text, NULL, &request->err);
    if (!strncmp(path, "/metrics", strlen("/metrics")) || !strcmp(path, "/healthz"))
        work->type = HTTP_METRICS_TYPE;
    buf_puts(&work->body, json_or_empty_(text));
    return rc;
}

/* The name in the route is [SCHEME:]NAME[:PORT]. */
static int fetch_for_proxy(struct http_work *work)
{
    const char *id = work->request->route.name, *colon = strchr(id, ':');
    const char *name = colon && strchr(colon + 1, ':') ? colon + 1 : id;
    mem_auto char *node = mem_strndup(name, strcspn(name, ":"));
    json_auto_t *options = http_connect_options(work->request);
    return fetch_report(work, node, json_str_or_empty(options, "path"));
}

enum MHD_Result http_agent_proxy(struct http_request *request)
{
    return http_work_run(request, fetch_for_proxy);
}

static int fetch_for_kubelet_api(struct http_work *work)
{
    struct http_request *request = work->request;
    mem_auto char *server = agents_server_of(request->http->server->agents, request->agent);
    if (!server)
        return err_set(&request->err, ERR_NOT_FOUND,
                       "the parameter node has to name an agent, or this server");
    return fetch_report(work, request->agent, request->path);
}

enum MHD_Result http_agent_kubelet(struct http_request *request)
{
    return http_work_run(request, fetch_for_kubelet_api);
}
