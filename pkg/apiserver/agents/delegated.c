/* The API requests that a server makes for an agent with other rights than the agent's, after its own checks.
 */
#include "agents/agents_internal.h"

#include "admission/agent_relations.h"
#include "admission/agent_scope.h"
#include "agents/upgrade_plan.h"
#include "codec/json.h"
#include "codec/json_shape.h"
#include "helpers/move.h"
#include "object/storage.h"
#include "request/local.h"

#define MOVE_REPORT_MAX_KIB \
    32 /* of a status, or a binding: others have to write to the Move and the pod, too */

static bool is(const struct client_request *r, enum client_verb verb, const char *group, const char *resource,
               const char *subresource)
{
    return r->verb == verb && !strcmp(r->resource.group, group) && !strcmp(r->resource.resource, resource) &&
           !strcmp(r->subresource ?: "", subresource);
}

static int report_upgrade(const struct agent_session *s, const struct client_request *r, json_t **out,
                          struct err *err)
{
    json_auto_t *patch = upgrade_plan_report(r->body, s->name);
    (void)out;
    return client_patch(s->agents->client, &kube_configmaps, NULL, ORDER_NAMESPACE, ORDER_NAME,
                        CLIENT_PATCH_MERGE, patch, NULL, err);
}

/* The agent deletes the data of the snapshots that this omits. So it is no feed, and fails without the role.
 */
static int list_snapshots(const struct agent_session *s, const struct client_request *r, json_t **out,
                          struct err *err)
{
    struct api_server *server = s->agents->server;
    const struct api_user user = api_identity_user(&s->who);
    const struct rbac_attributes right = {.verb = "list",
                                          .group = r->resource.group,
                                          .resource = r->resource.resource,
                                          .subresource = "",
                                          .namespace = "",
                                          .name = ""};
    json_auto_t *items = NULL, *node = json_pack("{s{ss}}", "metadata", "name", s->name);
    if (api_authorize_by_rbac(server, &user, &right, err) ||
        client_list(s->agents->client, &r->resource, NULL, NULL, NULL, &items, err))
        return err->code;
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    const struct agent_view view = {server, ops->snapshot_begin(ledger_store(server->ledger)), node};
    for (size_t i = json_array_size(items); i-- > 0;)
        if (!agent_owns_snapshot(&view, json_array_get(items, i)))
            json_array_remove(items, i);
    ops->snapshot_end(view.snapshot);
    if (out)
        *out = json_pack("{sO}", "items", items);
    return 0;
}

/* ---- migrations ---- */

static int as_move_user(const struct agent_session *s, struct client_request request, const json_t *body,
                        json_t **out, struct err *err)
{
    static const char *const groups[] = {"system:authenticated"};
    if (json_compact_length(body) > (size_t)MOVE_REPORT_MAX_KIB * 1024)
        return err_set(err, ERR_FORBIDDEN,
                       "agent \"%s\" is not allowed to write more than %d KiB about a Move", s->name,
                       MOVE_REPORT_MAX_KIB);
    struct client *client = api_local_client(s->agents->server, MOVE_USER, groups, 1);
    request.body = body;
    request.field_manager = NULL;
    int rc = client_do(client, &request, out, err);
    api_local_client_free(client);
    return rc;
}

static bool is_party(const json_t *move, const char *node)
{
    return !strcmp(json_str_or_empty(move, "status", "from"), node) ||
           !strcmp(json_str_or_empty(move, "status", "to"), node);
}

static int get_move(const struct agent_session *s, const struct client_request *r, json_t **out,
                    struct err *err)
{
    json_auto_t *move = NULL;
    if (client_get(s->agents->client, &kube_moves, r->namespace, r->name, &move, err))
        return err->code;
    if (!is_party(move, s->name))
        return err_set(err, ERR_FORBIDDEN, "agent \"%s\" takes no part in that Move", s->name);
    if (out)
        *out = json_incref(move);
    return 0;
}

/* What the controller has decided stays, and so does an end. */
static int report_move(const struct agent_session *s, const struct client_request *r, json_t **out,
                       struct err *err)
{
    static const char *const decided[] = {"podUID", "from", "to", "mode"};
    json_auto_t *move = NULL, *status = json_deep_copy(json_at(r->body, "status"));
    if (get_move(s, r, &move, err))
        return err->code;
    if (r->patch != CLIENT_PATCH_MERGE || !json_is_object(status) || move_ended(move) ||
        strcmp(json_str_or_empty(r->body, "metadata", "uid"), kube_uid(move)) != 0)
        return err_set(err, ERR_CONFLICT, "the Move has ended, or this is no patch of its status");
    for (size_t i = 0; i < sizeof(decided) / sizeof(*decided); i++)
        json_object_del(status, decided[i]);
    json_auto_t *patch = json_pack("{s{sO} sO}", "metadata", "resourceVersion",
                                   json_at(move, "metadata", "resourceVersion"), "status", status);
    return as_move_user(s, *r, patch, out, err);
}

/* The source may give the pod and take it back. The target may only restore its own binding. */
static bool may_bind(const struct agent_session *s, const struct client_request *r, const char *target,
                     json_t **pod)
{
    struct api_server *server = s->agents->server;
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    const struct agent_view view = {server, ops->snapshot_begin(ledger_store(server->ledger)), NULL};
    *pod = agent_read(&view, (struct resource_key){"", "pods", r->namespace, r->name});
    json_auto_t *move = *pod ? agent_latest_move(&view, r->namespace, kube_uid(*pod)) : NULL;
    ops->snapshot_end(view.snapshot);
    return move_entitles(move, *pod, s->name) &&
           (!strcmp(target, s->name) || (!move_ended(move) && is_party(move, target) &&
                                         !strcmp(json_str_or_empty(move, "status", "from"), s->name)));
}

static int bind_pod(const struct agent_session *s, const struct client_request *r, json_t **out,
                    struct err *err)
{
    const char *target = json_str_or_empty(r->body, "target", "name");
    json_auto_t *pod = NULL;
    if (!may_bind(s, r, target, &pod) || strcmp(kube_uid(r->body), kube_uid(pod)) != 0)
        return err_set(err, ERR_FORBIDDEN, "agent \"%s\" is not migrating that pod", s->name);
    json_auto_t *binding =
        json_pack("{ss ss s{ss ss s{ss*}} s{ss ss}}", "apiVersion", "v1", "kind", "Binding", "metadata",
                  "name", r->name, "uid", kube_uid(pod), "annotations", MOVE_BRINGS,
                  kube_annotation(r->body, MOVE_BRINGS), "target", "kind", "Node", "name", target);
    return as_move_user(s, *r, binding, out, err);
}

agents_delegate_fn *agents__delegate_for(const struct client_request *r)
{
    if (is(r, CLIENT_UPDATE, "", "configmaps", "") && !strcmp(r->namespace, ORDER_NAMESPACE) &&
        !strcmp(r->name, ORDER_NAME))
        return report_upgrade;
    if (is(r, CLIENT_LIST, STORAGE_SNAPSHOT_GROUP, "claimsnapshots", ""))
        return list_snapshots;
    if (is(r, CLIENT_GET, kube_moves.group, kube_moves.resource, ""))
        return get_move;
    if (is(r, CLIENT_PATCH, kube_moves.group, kube_moves.resource, "status"))
        return report_move;
    return is(r, CLIENT_CREATE, "", "pods", "binding") ? bind_pod : NULL;
}
