/* The functions of client.h, built on the operations that an implementation provides. */
#include "client/client.h"

#include "codec/json.h"

int client_do(struct client *client, const struct client_request *request, json_t **out, struct err *err)
{
    return client->ops->request(client, request, out, err);
}

void client_do_all(struct client *client, struct client_call *calls, size_t count)
{
    if (client->ops->request_all) {
        client->ops->request_all(client, calls, count);
        return;
    }
    for (size_t i = 0; i < count; i++)
        client_do(client, &calls[i].request, calls[i].no_out ? NULL : &calls[i].out, &calls[i].err);
}

int client_get(struct client *client, const struct client_resource *resource, const char *namespace,
               const char *name, json_t **out, struct err *err)
{
    struct client_request request = {
        .verb = CLIENT_GET, .resource = *resource, .namespace = namespace, .name = name};
    return client_do(client, &request, out, err);
}

int client_get_lean(struct client *client, const struct client_resource *resource, const char *namespace,
                    const char *name, json_t **out, struct err *err)
{
    struct client_request request = {.verb = CLIENT_GET,
                                     .resource = *resource,
                                     .namespace = namespace,
                                     .name = name,
                                     .extent = CLIENT_LEAN};
    return client_do(client, &request, out, err);
}

static int list_items(struct client *client, const struct client_request *request, json_t **items,
                      struct err *err)
{
    json_auto_t *list = NULL;
    int rc = client_do(client, request, &list, err);
    if (!rc)
        *items = json_incref(json_object_get(list, "items"));
    return rc;
}

int client_list_picked(struct client *client, const struct client_resource *resource, client_pick_fn pick,
                       void *arg, json_t **items, struct err *err)
{
    struct client_request request = {
        .verb = CLIENT_LIST, .resource = *resource, .extent = CLIENT_LEAN, .pick = pick, .pick_arg = arg};
    return list_items(client, &request, items, err);
}

int client_list(struct client *client, const struct client_resource *resource, const char *namespace,
                const char *label_selector, const char *field_selector, json_t **items, struct err *err)
{
    struct client_request request = {.verb = CLIENT_LIST,
                                     .resource = *resource,
                                     .namespace = namespace,
                                     .label_selector = label_selector,
                                     .field_selector = field_selector};
    return list_items(client, &request, items, err);
}

int client_create(struct client *client, const struct client_resource *resource, const char *namespace,
                  const json_t *object, json_t **out, struct err *err)
{
    struct client_request request = {
        .verb = CLIENT_CREATE, .resource = *resource, .namespace = namespace, .body = object};
    return client_do(client, &request, out, err);
}

int client_update(struct client *client, const struct client_resource *resource, const char *subresource,
                  const json_t *object, json_t **out, struct err *err)
{
    struct client_request request = {.verb = CLIENT_UPDATE,
                                     .resource = *resource,
                                     .subresource = subresource,
                                     .namespace = json_str(object, "metadata", "namespace"),
                                     .name = json_str(object, "metadata", "name"),
                                     .body = object};
    return client_do(client, &request, out, err);
}

int client_patch(struct client *client, const struct client_resource *resource, const char *subresource,
                 const char *namespace, const char *name, enum client_patch type, const json_t *patch,
                 json_t **out, struct err *err)
{
    struct client_request request = {.verb = CLIENT_PATCH,
                                     .resource = *resource,
                                     .subresource = subresource,
                                     .namespace = namespace,
                                     .name = name,
                                     .body = patch,
                                     .patch = type};
    return client_do(client, &request, out, err);
}

int client_delete(struct client *client, const struct client_resource *resource, const char *namespace,
                  const char *name, const json_t *options, struct err *err)
{
    struct client_request request = {
        .verb = CLIENT_DELETE, .resource = *resource, .namespace = namespace, .name = name, .body = options};
    return client_do(client, &request, NULL, err);
}

struct client *client_as(struct client *client, const char *account)
{
    return account && client->ops->as ? client->ops->as(client, account) : client;
}

json_t *client_contents(struct client *client, const char *namespace)
{
    return client->ops->contents ? client->ops->contents(client, namespace) : json_object();
}

const struct kind_set *client_kinds(struct client *client)
{
    return client->ops->kinds ? kinds_now(client->ops->kinds(client)) : kind_set_hold(kind_set_built_in());
}

void client_follow_kinds(struct client *client, struct kinds_follower *follower)
{
    if (client->ops->kinds)
        kinds_follow(client->ops->kinds(client), follower);
}

void client_leave_kinds(struct client *client, struct kinds_follower *follower)
{
    if (client->ops->kinds)
        kinds_leave(client->ops->kinds(client), follower);
}

struct client_watch *client_watch_start(struct client *client, const struct client_resource *resource,
                                        const char *namespace, const char *field_selector, client_watch_fn fn,
                                        void *arg)
{
    return client->ops->watch_start(client, resource, namespace, field_selector, fn, arg);
}

struct client_watch *client_watch_start_metadata(struct client *client,
                                                 const struct client_resource *resource, client_watch_fn fn,
                                                 void *arg)
{
    if (!client->ops->watch_start_metadata)
        return client->ops->watch_start(client, resource, NULL, NULL, fn, arg);
    return client->ops->watch_start_metadata(client, resource, false, fn, arg);
}

struct client_watch *client_watch_start_ties(struct client *client, const struct client_resource *resource,
                                             client_watch_fn fn, void *arg)
{
    if (!client->ops->watch_start_metadata)
        return client->ops->watch_start(client, resource, NULL, NULL, fn, arg);
    return client->ops->watch_start_metadata(client, resource, true, fn, arg);
}

void client_watch_stop(struct client_watch *watch)
{
    if (watch)
        watch->client->ops->watch_stop(watch);
}

bool client_owns(struct client *client, const struct client_resource *kind, const void *work, size_t len)
{
    return !client->ops->owns || client->ops->owns(client, kind, work, len);
}

bool client_overlooks(struct client *client, const struct client_resource *kind)
{
    return client->ops->overlooks && client->ops->overlooks(client, kind);
}

enum client_liveness client_liveness(struct client *client, const char *node)
{
    return client->ops->liveness ? client->ops->liveness(client, node) : CLIENT_LIVENESS_UNKNOWN;
}

void client_on_members(struct client *client, client_members_fn fn, void *arg)
{
    if (client->ops->on_members)
        client->ops->on_members(client, fn, arg);
}
