/* The endpoints for a cluster's administrator: its nodes, keys and settings. */
#include "http/http_internal.h"

#include "cluster/agent_list.h"
#include "cluster/ca_rotation.h"
#include "cluster/committee_settings.h"
#include "cluster/forced_removal.h"
#include "cluster/key_rotation.h"
#include "cluster/lock_voiding.h"
#include "cluster/nodes.h"
#include "cluster/partition_settings.h"
#include "cluster/upgrade.h"
#include "codec/json.h"
#include "context/partition_state.h"
#include "context/pod_range_settings.h"
#include "request/revocations.h"

/* ---- nodes ---- */

static int get_nodes(struct api_exchange *x)
{
    const char *name = x->name;
    json_auto_t *list = nodes_list(x->server);
    agent_list_add(x->server, list);
    if (!*name)
        return exchange_reply(x, json_incref(list));
    json_array_extend(json_at(list, "items"), json_at(list, "agents"));
    size_t i;
    json_t *node;
    json_array_foreach(json_object_get(list, "items"), i, node)
    {
        if (strcmp(json_str_or_empty(node, "name"), name) == 0)
            return exchange_reply(x, json_incref(node));
    }
    return err_set(&x->err, ERR_NOT_FOUND, "the cluster has no node \"%s\"; see katena node list", name);
}

static int remove_node(struct api_exchange *x)
{
    const char *force = exchange_argument(x, "force", NULL);
    if (!*x->name)
        return http_refuse_method(&x->err);
    if (force && strcmp(force, "true") != 0 && strcmp(force, "false") != 0)
        return err_set(&x->err, ERR_BAD_REQUEST, "force must be true or false");
    return (force && *force == 't' ? lost_remove : nodes_remove)(x->server, x->name, &x->err)
               ?: exchange_success(x);
}

static bool action_is(const struct api_exchange *x, const char *action)
{
    return !strcmp(exchange_argument(x, "action", ""), action);
}

static int rotate(struct api_exchange *x)
{
    if (*x->name && action_is(x, "rotate-keys"))
        return nodes_rotate(x->server, x->name, &x->err) ?: exchange_success(x);
    if (!*x->name && action_is(x, "rotate-sealing-key"))
        return key_rotation_run(x->server, &x->err) ?: exchange_success(x);
    if (*x->name || !action_is(x, "rotate-ca"))
        return http_refuse_method(&x->err);
    json_auto_t *body = exchange_json(x);
    return ca_rotation_request(x->server, &x->user, body, x->out, &x->err);
}

static int get_status(struct api_exchange *x)
{
    json_t *status = nodes_status(x->server);
    json_object_set_new(status, "keyRotation", ca_rotation_status(x->server));
    return exchange_reply(x, status);
}

/* ---- settings ---- */

static int get_upgrade(struct api_exchange *x)
{
    return exchange_reply(x, upgrade_status(x->server));
}

static int get_committee(struct api_exchange *x)
{
    return exchange_reply(x, committee_settings_status(x->server));
}

static int confirm_voiding(struct api_exchange *x)
{
    json_auto_t *body = exchange_json(x), *result = NULL;
    int code = lock_voiding_confirm(x->server, body, &result, &x->err);
    if (!code)
        json_dump_buf(x->out, result);
    return code;
}

static int finish_upgrade(struct api_exchange *x)
{
    if (!action_is(x, "finish"))
        return http_refuse_method(&x->err);
    return upgrade_finish(x->server, &x->err) ?: exchange_success(x);
}

static int get_partition(struct api_exchange *x)
{
    json_auto_t *status = NULL;
    int code = partition_settings_status(x->server, &status, &x->err);
    if (!code)
        json_dump_buf(x->out, status);
    return code;
}

static int change_partition(struct api_exchange *x)
{
    json_auto_t *change = exchange_json(x);
    return partition_settings_change(x->server, change, &x->err) ?: exchange_success(x);
}

static int change_committee(struct api_exchange *x)
{
    json_auto_t *change = exchange_json(x);
    return committee_settings_change(x->server, change, &x->err) ?: exchange_success(x);
}

static int list_revocations(struct api_exchange *x)
{
    return exchange_reply(x, revocations_list(x->server->ledger));
}

static json_t *unreachable_members(struct api_server *server)
{
    struct partition_state state = api_partition_state(server);
    json_t *names = json_array();
    for (size_t i = 0; i < state.count; i++)
        if (!state.members[i].reachable)
            json_array_append_new(names, json_string(state.members[i].name));
    free(state.members);
    return names;
}

static int add_revocations(struct api_exchange *x)
{
    json_auto_t *body = exchange_json(x), *item = NULL;
    int rc = revocations_add(x->server, x->user.name, body, &item, &x->err);
    if (rc)
        return rc;
    json_object_set_new(item, "unreachable", unreachable_members(x->server));
    json_dump_buf(x->out, item);
    return 0;
}

static int list_pod_ranges(struct api_exchange *x)
{
    return exchange_reply(x, pod_ranges_status(x->server));
}

static int add_pod_ranges(struct api_exchange *x)
{
    json_auto_t *body = exchange_json(x);
    if (json_object_size(body) != 1 || !json_str(body, "cidr"))
        return err_set(&x->err, ERR_BAD_REQUEST, "the body must be an object with the string \"cidr\"");
    return pod_ranges_add(x->server, json_str(body, "cidr"), &x->err) ?: list_pod_ranges(x);
}

const struct api_endpoint http_admin_endpoints[] = {
    {"GET", "status", "", get_status, .flags = ENDPOINT_LOCAL},
    {"GET", "nodes", NULL, get_nodes, .flags = 0},
    {"DELETE", "nodes", NULL, remove_node, .flags = ENDPOINT_ON_THREAD | ENDPOINT_REPLACES_KEYS},
    {"POST", "nodes", NULL, rotate, .flags = ENDPOINT_ON_THREAD | ENDPOINT_REPLACES_KEYS},
    {"GET", "usage", "", http_usage_own, .flags = ENDPOINT_ON_THREAD | ENDPOINT_LOCAL},
    {"GET", "upgrade", "", get_upgrade, .flags = 0},
    {"POST", "upgrade", "", finish_upgrade, .flags = ENDPOINT_ON_THREAD},
    {"GET", "committee", "", get_committee, .flags = 0},
    {"POST", "committee", "", change_committee, .flags = ENDPOINT_ON_THREAD},
    {"GET", "partition", "", get_partition, .flags = ENDPOINT_ON_THREAD},
    {"POST", "partition", "", change_partition, .flags = ENDPOINT_ON_THREAD},
    {"GET", "revocations", "", list_revocations, .flags = ENDPOINT_ON_THREAD},
    {"POST", "revocations", "", add_revocations, .flags = ENDPOINT_ON_THREAD},
    {"GET", "podranges", "", list_pod_ranges, .flags = ENDPOINT_ON_THREAD},
    {"POST", "podranges", "", add_pod_ranges, .flags = ENDPOINT_ON_THREAD},
    {"POST", "voidings", "", confirm_voiding, .flags = ENDPOINT_ON_THREAD},
    {0},
};
