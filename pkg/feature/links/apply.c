/*
 * Applies and prunes the objects of a subscription, as its ServiceAccount. An existing object is changed or
 * deleted only if its annotation names the subscription.
 */
#include "links/links_internal.h"

#include "helpers/revive.h"
#include "links/bundle.h"
#include "request/local.h"

#define INVENTORY_MAX ((size_t)3 * BUNDLE_OBJECTS_MAX)

struct applier {
    struct link_entry *entry;
    struct client *client;
    const struct kind_set *kinds;
    const char *namespace;
    char owner[KUBE_KEY_MAX];
    json_t *inventory; /* by key */
    int failures;
    struct err *first;
};

/* The storage version, so that a change of apiVersion names the same object. */
static const struct schema_kind *stored_kind(const struct kind_set *kinds, const json_t *reference)
{
    return kind_set_by_kind(kinds, json_str_or_empty(reference, "group"), NULL,
                            json_str_or_empty(reference, "kind"));
}

/* An item of status.objects. */
static json_t *reference_to(const struct kind_set *kinds, const json_t *object, const char *namespace)
{
    const char *version = json_str_or_empty(object, "apiVersion");
    mem_auto char *group = strchr(version, '/') ? mem_strndup(version, strcspn(version, "/")) : NULL;
    json_t *reference = json_pack("{ss* ss ss}", "group", group, "kind", json_str_or_empty(object, "kind"),
                                  "name", kube_name(object));
    const struct schema_kind *kind = stored_kind(kinds, reference);
    if (!kind || kind->namespaced)
        json_set_str(reference, "namespace", *kube_namespace(object) ? kube_namespace(object) : namespace);
    return reference;
}

/* The scope of a kind that was not served yet is known only now. */
static char *key_of(const struct kind_set *kinds, const json_t *reference)
{
    const struct schema_kind *kind = stored_kind(kinds, reference);
    return mem_printf("%s/%s/%s/%s", json_str_or_empty(reference, "group"),
                      json_str_or_empty(reference, "kind"),
                      kind && !kind->namespaced ? "" : json_str_or_empty(reference, "namespace"),
                      json_str_or_empty(reference, "name"));
}

static void inventory_put(json_t *inventory, const struct kind_set *kinds, json_t *reference)
{
    mem_auto char *key = key_of(kinds, reference);
    json_object_set(inventory, key, reference);
}

static json_t *inventory_of(const struct kind_set *kinds, const json_t *objects, const char *namespace)
{
    json_t *inventory = json_object();
    for (size_t i = 0; i < json_array_size(objects); i++) {
        json_auto_t *reference = reference_to(kinds, json_array_get(objects, i), namespace);
        inventory_put(inventory, kinds, reference);
    }
    return inventory;
}

static void inventory_store(const json_t *inventory, json_t *subscription)
{
    size_t count;
    mem_auto const char **keys = json_sorted_keys(inventory, &count);
    json_t *list = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append(list, json_object_get(inventory, keys[i]));
    json_object_set_new(json_object_ensure(subscription, "status"), "objects", list);
}

int links_inventory_add(struct links *links, json_t *subscription, const json_t *objects, struct err *err)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(links->writer);
    json_auto_t *inventory = inventory_of(kinds, objects, kube_namespace(subscription));
    const json_t *earlier = json_at(subscription, "status", "objects");
    if (json_object_size(inventory) < json_array_size(objects))
        return err_set(err, ERR_INVALID, "the export defines an object twice");
    for (size_t i = 0; i < json_array_size(earlier); i++)
        inventory_put(inventory, kinds, json_array_get(earlier, i));
    if (json_object_size(inventory) > INVENTORY_MAX)
        return err_set(err, ERR_TOO_MANY,
                       "too many objects could not be pruned; create the subscription again");
    inventory_store(inventory, subscription);
    return 0;
}

static struct client_request request_for(enum client_verb verb, const struct schema_kind *kind,
                                         const json_t *reference)
{
    return (struct client_request){.verb = verb,
                                   .resource = {kind->group, kind->version, kind->plural},
                                   .namespace = kind->namespaced ? json_str(reference, "namespace") : NULL,
                                   .name = json_str_or_empty(reference, "name")};
}

/* *live stays NULL if there is none. ERR_EXISTS: it belongs to somebody else. */
static int read_live(struct applier *a, const struct schema_kind *kind, const json_t *reference,
                     json_t **live, struct err *err)
{
    const struct client_request get = request_for(CLIENT_GET, kind, reference);
    int rc = client_do(a->client, &get, live, err);
    if (!rc && strcmp(kube_annotation(*live, BUNDLE_OWNER) ?: "", a->owner) != 0)
        return err_set(err, ERR_EXISTS,
                       "it exists already; to hand it over, annotate it with " BUNDLE_OWNER "=%s", a->owner);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int apply_one(struct applier *a, const json_t *object, const json_t *reference, struct err *err)
{
    const char *version = json_str_or_empty(object, "apiVersion");
    const struct schema_kind *stored = stored_kind(a->kinds, reference),
                             *kind = kind_set_by_api_version(a->kinds, version,
                                                             json_str_or_empty(object, "kind"));
    json_auto_t *live = NULL, *body = json_deep_copy(object);
    if (!kind || !stored)
        return err_set(err, ERR_NOT_FOUND, "this cluster does not serve that kind in %s", version);
    if (read_live(a, stored, reference, &live, err))
        return err->code;
    json_object_del(json_at(body, "metadata"), "namespace");
    json_set_str(json_object_ensure(json_at(body, "metadata"), "annotations"), BUNDLE_OWNER, a->owner);
    struct client_request patch = request_for(CLIENT_PATCH, kind, reference);
    patch.patch = CLIENT_PATCH_APPLY;
    patch.body = body;
    patch.field_manager = "katena-subscription";
    patch.force = live != NULL;
    return client_do(a->client, &patch, NULL, err);
}

static int rank_of(const struct schema_kind *kind)
{
    mem_auto char *resource =
        kind ? mem_printf("%s%s%s", kind->plural, *kind->group ? "." : "", kind->group) : NULL;
    return resource ? revive_rank(resource) : REVIVE_RANKS - 1;
}

/* Deleting one of these would delete objects or data that the subscription did not make. */
static bool contains_others(const struct schema_kind *kind)
{
    return !kind->custom &&
           (!strcmp(kind->kind, "Namespace") || !strcmp(kind->kind, "CustomResourceDefinition") ||
            !strcmp(kind->kind, "PersistentVolumeClaim") || !strcmp(kind->kind, "PersistentVolume"));
}

static int prune_one(struct applier *a, const json_t *reference, struct err *err)
{
    const struct schema_kind *kind = stored_kind(a->kinds, reference);
    if (!kind || contains_others(kind))
        return 0;
    struct client_request request = request_for(CLIENT_DELETE, kind, reference);
    /* The account may have no rights on an object that it failed to create. */
    json_auto_t *live =
        links_object(a->entry->links, &request.resource, request.namespace ?: "", request.name);
    if (strcmp(kube_annotation(live, BUNDLE_OWNER) ?: "", a->owner) != 0)
        return 0;
    if (a->entry->empty)
        return err_set(err, ERR_INVALID,
                       "it is not pruned, because %s has no objects; if that is intended, remove it from the "
                       "LinkExport, or set allowEmpty in its rule",
                       a->entry->empty);
    json_auto_t *options =
        json_pack("{ss s{ss}}", "propagationPolicy", "Background", "preconditions", "uid", kube_uid(live));
    request.body = options;
    int rc = client_do(a->client, &request, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static void note_failure(struct applier *a, const json_t *reference, const struct err *err)
{
    if (!a->failures++)
        err_set(a->first, err->code, "%s %s: %s", json_str_or_empty(reference, "kind"),
                json_str_or_empty(reference, "name"), err->message);
}

static void apply_all(struct applier *a, const json_t *objects)
{
    struct err err;
    for (int rank = 0; rank < REVIVE_RANKS; rank++)
        for (size_t i = 0; i < json_array_size(objects); i++) {
            const json_t *object = json_array_get(objects, i);
            json_auto_t *reference = reference_to(a->kinds, object, a->namespace);
            if (rank_of(stored_kind(a->kinds, reference)) == rank && link_entry_is_current(a->entry) &&
                apply_one(a, object, reference, &err))
                note_failure(a, reference, &err);
        }
}

static void prune_all(struct applier *a, const json_t *earlier)
{
    struct err err;
    for (size_t i = 0; i < json_array_size(earlier) && link_entry_is_current(a->entry); i++) {
        json_t *reference = json_array_get(earlier, i);
        mem_auto char *key = key_of(a->kinds, reference);
        if (!json_object_get(a->inventory, key) && prune_one(a, reference, &err)) {
            note_failure(a, reference, &err);
            json_object_set(a->inventory, key, reference);
        }
    }
}

int links_apply(struct link_entry *entry, json_t *subscription, const json_t *objects, struct err *err)
{
    struct links *links = entry->links;
    const char *namespace = kube_namespace(subscription);
    mem_auto char *user = mem_printf("system:serviceaccount:%s:%s", namespace,
                                     json_str_or_empty(subscription, "spec", "serviceAccountName"));
    mem_auto char *group = mem_printf("system:serviceaccounts:%s", namespace);
    const char *const groups[] = {"system:serviceaccounts", group, "system:authenticated"};
    kind_set_auto const struct kind_set *kinds = client_kinds(links->writer);
    json_auto_t *inventory = inventory_of(kinds, objects, namespace);
    struct applier a = {.entry = entry,
                        .client =
                            api_local_client(links->server, user, groups, sizeof(groups) / sizeof(*groups)),
                        .kinds = kinds,
                        .namespace = namespace,
                        .inventory = inventory,
                        .first = err};
    kube_key(a.owner, subscription);
    apply_all(&a, objects);
    if (!json_bool_at(subscription, "spec", "prune")) {
        inventory_store(inventory, subscription);
    } else if (!a.failures) { /* an object that failed may be the replacement of one that left */
        prune_all(&a, json_at(subscription, "status", "objects"));
        inventory_store(inventory, subscription);
    }
    api_local_client_free(a.client);
    if (a.failures > 1)
        err_wrap(err, "%d objects failed, the first", a.failures);
    return a.failures ? err->code : 0;
}
