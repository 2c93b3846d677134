/*
 * The resource metrics API (metrics.k8s.io): the CPU and memory usage of nodes and pods, for kubectl top.
 *
 * Nothing is stored. The node that gets the request queries the kubelets of all nodes in parallel, its own
 * directly and the others through their API (/katena/v1/usage); each of them measures for a second. A node
 * that does not respond has no metrics.
 */
#include "http/http_internal.h"

#include "aggregator/aggregator.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "http/http.h"
#include "http/proxy/http_agent.h"
#include "http/proxy/kubelet_gate.h"
#include "http/proxy/node_link.h"
#include "object/selector/selector.h"

#include <string.h>

/* One node that is asked. */
struct question {
    struct api_server *server;
    char *node;
    bool agent;
    json_t *labels; /* of the Node */
    json_t *usage;  /* the answer; NULL: none */
};

/* ---- the kubelets ---- */

static int own_usage(struct api_server *server, json_t **out, struct err *err)
{
    void *kubelet;
    const struct api_kubelet_ops *ops = kubelet_gate_enter(server->kubelet, &kubelet);
    if (!ops)
        return err_set(err, ERR_UNAVAILABLE, "this node runs no pods");
    int rc = ops->usage ? ops->usage(kubelet, out, err)
                        : err_set(err, ERR_UNAVAILABLE, "metrics are disabled on this node");
    kubelet_gate_leave(server->kubelet);
    return rc;
}

static int usage_elsewhere(const struct question *q, json_t **out, struct err *err)
{
    char address[NODE_LINK_ADDRESS_MAX];
    struct link *link = NULL;
    buf_auto struct buf head = BUF_INIT, body = BUF_INIT;
    int status = 0;
    buf_printf(&head, "GET /katena/v1/usage HTTP/1.0\r\nHost: %s\r\n\r\n", q->node);
    int rc = node_link_address(address, q->server, q->node, err);
    if (!rc)
        rc = node_link_open(&link, q->server, q->node, address, err);
    if (!rc)
        rc = link_ask(link, &head, &status, err);
    if (!rc)
        rc = link_read_body(link, &body, err);
    link_free(link);
    if (!rc && status != MHD_HTTP_OK)
        rc = err_set(err, ERR_UNAVAILABLE, "status %d", status);
    if (!rc)
        *out = json_parse(buf_str(&body), body.len, err);
    return rc;
}

static void ask(void *questions, size_t i)
{
    struct question *q = (struct question *)questions + i;
    struct err err = {0};
    int rc = q->agent                                ? http_agent_usage(q->server, q->node, &q->usage, &err)
             : strcmp(q->node, q->server->node_name) ? usage_elsewhere(q, &q->usage, &err)
                                                     : own_usage(q->server, &q->usage, &err);
    if (rc)
        log_info("http", "cannot get the metrics of node %s: %s", q->node, err.message);
}

/* A question for each node that is ready; the caller's. */
static size_t make_questions(struct api_server *server, struct question **out)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct resource_key prefix = {"", "nodes", "", ""};
    buf_auto struct buf bytes = BUF_INIT;
    key_encode(&bytes, &prefix);
    struct state_iter *iter = ops->iter_begin(snapshot, bytes.data, bytes.len, NULL, 0);
    struct state_object state;
    size_t count = 0;
    *out = NULL;
    while (ops->iter_next(iter, &state)) {
        json_auto_t *node = json_parse_stored((const char *)state.content, state.content_len, NULL);
        if (strcmp(kube_condition_status(node, "Ready"), "True") != 0)
            continue;
        *out = mem_reallocarray(*out, count + 1, sizeof(**out));
        (*out)[count++] = (struct question){.server = server,
                                            .agent = node_is_agent(node),
                                            .node = mem_strdup(json_str_or_empty(node, "metadata", "name")),
                                            .labels = json_incref(json_at(node, "metadata", "labels"))};
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return count;
}

/* The items that all nodes have of "nodes" or "pods". */
static json_t *gather(struct api_server *server, const char *what)
{
    mem_auto struct question *questions = NULL;
    size_t count = make_questions(server, &questions), i, k;
    json_t *all = json_array(), *item;
    thread_parallel_for(THREAD("http-usage"), count, count, ask, questions);
    for (i = 0; i < count; i++) {
        struct question *q = &questions[i];
        json_array_foreach(json_object_get(q->usage, what), k, item)
        {
            if (!strcmp(what, "nodes") && q->labels)
                json_object_set(json_object_ensure(item, "metadata"), "labels", q->labels);
            json_array_append(all, item);
        }
        json_decref(q->usage);
        json_decref(q->labels);
        free(q->node);
    }
    return all;
}

/* ---- answers ---- */

static bool is_wanted(const struct route *route, const json_t *item, const struct selector *labels,
                      const struct selector *fields)
{
    const char *name = json_str_or_empty(item, "metadata", "name");
    const char *namespace = json_str_or_empty(item, "metadata", "namespace");
    return (!*route->name || !strcmp(route->name, name)) &&
           (!*route->namespace || !strcmp(route->namespace, namespace)) &&
           selector_matches_labels(labels, json_at(item, "metadata", "labels")) &&
           selector_matches_fields(fields, item);
}

static int put_answer(struct http_work *work, json_t *items)
{
    struct http_request *request = work->request;
    json_auto_t *version = json_sprintf("%s/%s", request->kind->group, request->kind->version);
    for (size_t i = 0; i < json_array_size(items); i++)
        json_object_set(json_array_get(items, i), "apiVersion", version);
    if (!*request->route.name) {
        json_auto_t *list = json_pack("{s:s, s:O, s:{}, s:O}", "kind", request->kind->list_kind, "apiVersion",
                                      version, "metadata", "items", items);
        json_dump_buf(&work->body, list);
        return 0;
    }
    if (!json_array_size(items))
        return err_set(&request->err, ERR_NOT_FOUND, "%s.%s \"%s%s%s\" not found", request->kind->plural,
                       request->kind->group, request->route.namespace, *request->route.namespace ? "/" : "",
                       request->route.name);
    json_dump_buf(&work->body, json_array_get(items, 0));
    return 0;
}

static int find_usage(struct http_work *work)
{
    struct http_request *request = work->request;
    const struct query *query = &request->query;
    struct selector *labels = NULL, *fields = NULL;
    int rc = selector_parse_labels(&labels, query->label_selector ?: "", &request->err);
    if (!rc)
        rc = selector_parse_fields(&fields, query->field_selector ?: "", request->kind, &request->err);
    if (!rc) {
        json_auto_t *all = gather(request->http->server, request->kind->plural), *wanted = json_array();
        size_t i;
        json_t *item;
        json_array_foreach(all, i, item)
        {
            if (is_wanted(&request->route, item, labels, fields))
                json_array_append(wanted, item);
        }
        rc = put_answer(work, wanted);
    }
    selector_free(labels);
    selector_free(fields);
    return rc;
}

int http_usage_own(struct api_exchange *x)
{
    json_t *usage = NULL;
    return own_usage(x->server, &usage, &x->err) ?: exchange_reply(x, usage);
}

int api_http_metrics(struct api_server *server, const char *path, json_t **out, struct err *err)
{
    char group[256], version[64];
    int rest = 0;
    json_auto_t *spec = sscanf(path, "/apis/%255[^/]/%63[^/]%n", group, version, &rest) == 2
                            ? aggregator_find(server, group, version)
                            : NULL;
    if (spec)
        return aggregator_get(server, spec, path + rest, out, err);
    if (strcmp(path, "/apis/metrics.k8s.io/v1beta1/pods") != 0)
        return err_set(err, ERR_NOT_FOUND, "nothing serves %s", path);
    *out = json_pack("{so}", "items", gather(server, "pods"));
    return 0;
}

bool http_usage_handles(const struct http_request *request)
{
    return !strcmp(request->kind->group, "metrics.k8s.io");
}

enum MHD_Result http_usage_run(struct http_request *request)
{
    struct api_user user = api_identity_user(request->who);
    const struct rbac_attributes attributes = {.verb = api_verb_name(request->verb),
                                               .group = request->kind->group,
                                               .resource = request->kind->plural,
                                               .subresource = "",
                                               .namespace = request->route.namespace,
                                               .name = request->route.name};
    if (api_authorize(request->http->server, &user, &attributes, &request->err))
        return http_reply_err(request);
    return http_work_run(request, find_usage);
}
