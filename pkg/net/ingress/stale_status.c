/* See stale_status.h. Watches omit managedFields, so each version of such an Ingress is read once. */
#include "ingress/stale_status.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/mirror.h"

static bool has_our_address(const json_t *ingress)
{
    size_t i;
    const json_t *entry;
    json_array_foreach(json_at(ingress, "metadata", "managedFields"), i, entry)
    {
        if (!strcmp(json_str_or_empty(entry, "manager"), INGRESS_FIELD_MANAGER) &&
            json_at(entry, "fieldsV1", "f:status", "f:loadBalancer", "f:ingress"))
            return true;
    }
    return false;
}

/* By a list, since the controller's role has no `get`. */
static int read_whole(struct client *client, const json_t *ingress, json_t **found)
{
    mem_auto char *selector = mem_printf("metadata.name=%s", kube_name(ingress));
    struct err err;
    return client_list(client, ingress_resource_of(INGRESS_INGRESSES), kube_namespace(ingress), NULL,
                       selector, found, &err);
}

json_t *ingress_find_stale(struct client *client, const struct ingress_world *world, json_t *checked,
                           bool *again)
{
    json_auto_t *before = json_copy(checked);
    json_t *stale = json_object();
    const char *key;
    const json_t *ingress;
    json_object_clear(checked);
    json_object_foreach(world->objects[INGRESS_INGRESSES], key, ingress)
    {
        if (!json_array_size(json_at(ingress, "status", "loadBalancer", "ingress")) ||
            ingress_is_ours(ingress, world->objects[INGRESS_CLASSES]))
            continue;
        json_t *version = json_at(ingress, "metadata", "resourceVersion");
        json_auto_t *found = NULL;
        if (!json_equal(json_at(before, key), version) && read_whole(client, ingress, &found))
            *again = true;
        else
            json_object_set(has_our_address(json_array_get(found, 0)) ? stale : checked, key, version);
    }
    return stale;
}
