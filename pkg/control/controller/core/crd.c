/*
 * The CustomResourceDefinition controller: a deleted definition is removed once its objects are gone, and one
 * with a name conflict gets the name when it is free. Keys: names of definitions, and ALL, which searches the
 * served kinds for definitions that need work, so that none is read needlessly.
 */
#include "controller/manager_internal.h"

#include "codec/json.h"
#include "helpers/namespace_deletion.h"
#include "object/custom/crd.h"
#include "object/custom/crd_status.h"

#include <string.h>

#define ALL "*"

static const struct client_resource definitions = {CRD_GROUP, "v1", CRD_RESOURCE};

static void crd_event(struct controller *self, const struct watched *kind, enum client_event event,
                      const json_t *object)
{
    const struct crd_version *custom = kind->kind->custom;
    if (custom && event != CLIENT_MODIFIED && atomic_load(&custom->crd->terminating))
        controller_add(self, custom->crd->name);
    if (kind != self->own)
        return;
    controller_add(self, ALL);
    if (kube_deleting(object))
        controller_add_object(self, object);
}

static bool crd_shared(const char *key)
{
    return !strcmp(key, ALL);
}

static void add_unsettled(struct controller *self, const struct kind_set *kinds)
{
    for (size_t i = 0; i < kind_set_count(kinds); i++) {
        const struct crd_version *custom = kind_set_at(kinds, i)->custom;
        if (custom && atomic_load(&custom->crd->unsettled))
            controller_add(self, custom->crd->name);
    }
}

/* *left: some were there; their going brings the key back. */
static int delete_objects(struct controller *self, const struct schema_kind *kind, bool *left,
                          struct err *err)
{
    struct client_request request = {.verb = CLIENT_DELETE_COLLECTION,
                                     .resource = {kind->group, kind->version, kind->plural},
                                     .field_manager = CLEARING_MANAGER};
    json_auto_t *items = NULL;
    int rc = client_list(self->client, &request.resource, NULL, NULL, NULL, &items, err);
    for (size_t i = 0; !rc && i < json_array_size(items); i++) {
        const json_t *object = json_array_get(items, i);
        if (kind->namespaced == !*kube_namespace(object))
            continue; /* a merge has brought it, from a definition with the other scope */
        *left = true;
        if (kube_deleting(object) ||
            (request.namespace && !strcmp(request.namespace, kube_namespace(object))))
            continue;
        request.namespace = kube_namespace(object);
        rc = client_do(self->client, &request, NULL, err);
    }
    return rc;
}

static int let_go(struct controller *self, json_t *definition, struct err *err)
{
    json_t *finalizers = json_at(definition, "metadata", "finalizers");
    for (size_t i = json_array_size(finalizers); i-- > 0;)
        if (!strcmp(json_or_empty_(json_array_get(finalizers, i)), CRD_FINALIZER))
            json_array_remove(finalizers, i);
    return client_update(self->client, &definitions, NULL, definition, NULL, err);
}

static int sync_definition(struct controller *self, json_t *definition, int64_t now_us, struct err *err)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(self->client);
    if (kube_deleting(definition) && kube_has_finalizer(definition, CRD_FINALIZER)) {
        const struct schema_kind *kind =
            kind_set_by_resource(kinds, json_str_or_empty(definition, "spec", "group"), NULL,
                                 json_str_or_empty(definition, "spec", "names", "plural"));
        bool left = false;
        /* The objects of a built-in kind are not those of a definition that has its name. */
        int rc = kind && kind->custom ? delete_objects(self, kind, &left, err) : 0;
        if (rc || !left)
            return rc ? rc : let_go(self, definition, err);
    }
    if (!crd_status_update(definition, kinds, now_us))
        return 0;
    return client_update(self->client, &definitions, "status", definition, NULL, err);
}

static int crd_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    (void)again_us;
    if (crd_shared(in->key)) {
        kind_set_auto const struct kind_set *kinds = client_kinds(self->client);
        add_unsettled(self, kinds);
        return 0;
    }
    json_auto_t *definition = NULL;
    int rc = client_get(self->client, &definitions, NULL, in->key, &definition, err);
    if (!rc)
        rc = sync_definition(self, definition, in->now_us, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

const struct controller_type crd_controller = {
    .name = "customresourcedefinition",
    .account = "crd-controller",
    .size = sizeof(struct controller),
    .kind = &definitions,
    .metadata_only = true,
    .event = crd_event,
    .sync = crd_sync,
    .shared = crd_shared,
};
