/* See objects.h. */
#include "billing/objects.h"

#include "context/object_bytes.h"
#include "health/visible_objects.h"

const struct client_resource billing_accounts = {"katena.io", "v1alpha1", "accounts"};
const struct client_resource billing_statements = {"katena.io", "v1alpha1", "statements"};

static void add_name(void *names, const struct state_object *object)
{
    json_array_append_new(names, json_string(object->key.name));
}

json_t *billing_names(struct api_server *server, const struct client_resource *resource)
{
    json_t *names = json_array();
    visible_objects_each(&(struct visible_objects){server, NULL}, resource->group, resource->resource,
                         add_name, names);
    return names;
}

json_t *billing_get(struct api_server *server, const struct client_resource *resource, const char *name)
{
    const struct state_store_ops *ops = ledger_store_ops(api_ledger(server));
    const struct resource_key key = {resource->group, resource->resource, "", name};
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(api_ledger(server)));
    struct state_object state;
    json_t *object = ops->get(snapshot, &key, &state, NULL) ? NULL : object_parse(server, &state, NULL);
    ops->snapshot_end(snapshot);
    return object;
}

json_t *billing_newest_statement(struct api_server *server)
{
    json_auto_t *names = billing_names(server, &billing_statements);
    size_t count = json_array_size(names);
    return count
               ? billing_get(server, &billing_statements, json_string_value(json_array_get(names, count - 1)))
               : NULL;
}
