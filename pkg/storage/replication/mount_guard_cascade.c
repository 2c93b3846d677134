/*
 * Predicts cascading deletion: whether a claim will be deleted because of a deletion that has already
 * happened. Controllers may reach the claim long after the merge that brought the cause.
 */
#include "replication/replication_internal.h"

#include "base/mem.h"
#include "replication/mount_guard_plan.h"

#define OWNERS_DEPTH_MAX 6

static const struct client_resource statefulsets = {"apps", "v1", "statefulsets"};

static int any_owner_goes(struct replication *k, const json_t *object, int depth, bool *goes,
                          struct err *err);

static bool is_transient(int rc)
{
    return rc == ERR_TIMEOUT || rc == ERR_UNAVAILABLE || rc == ERR_TOO_MANY;
}

/* A tenant can name any owner. One that cannot be read must not keep the node from judging its volumes. */
static int owner_goes(struct replication *k, const json_t *reference, const char *namespace, int depth,
                      bool *goes, struct err *err)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(k->client);
    const struct schema_kind *kind = kind_set_by_api_version(
        kinds, json_str_or_empty(reference, "apiVersion"), json_str_or_empty(reference, "kind"));
    json_auto_t *owner = NULL;
    if (!kind || kind->virtual_)
        return 0;
    kind = schema_stored(kind);
    int rc = replication_get(k, &(struct client_resource){kind->group, kind->version, kind->plural},
                             kind->namespaced ? namespace : NULL, json_str_or_empty(reference, "name"),
                             &owner, err);
    if (rc)
        return is_transient(rc) ? rc : 0;
    *goes = strcmp(kube_uid(owner), json_str_or_empty(reference, "uid")) != 0 || kube_deleting(owner);
    return *goes ? 0 : any_owner_goes(k, owner, depth + 1, goes, err);
}

/* Only the first owner of an owner is followed, which bounds the work. */
static int any_owner_goes(struct replication *k, const json_t *object, int depth, bool *goes, struct err *err)
{
    const json_t *owners = json_at(object, "metadata", "ownerReferences");
    size_t count = depth == 0 ? json_array_size(owners) : depth < OWNERS_DEPTH_MAX && json_array_size(owners);
    int rc = 0;
    for (size_t i = 0; !rc && !*goes && i < count; i++)
        rc = owner_goes(k, json_array_get(owners, i), kube_namespace(object), depth, goes, err);
    return rc;
}

int mount_guard_cascades(struct replication *k, const json_t *claim, bool *goes, struct err *err)
{
    json_auto_t *sets = NULL;
    json_t *set;
    size_t i;
    bool reads_sets =
        k->role != REPLICATION_AGENT; /* it sees the pod that a scaled-down set makes the owner */
    if (reads_sets && client_list(k->client, &statefulsets, kube_namespace(claim), NULL, NULL, &sets, err))
        return err->code;
    *goes = false;
    json_array_foreach(sets, i, set) *goes |= mount_guard_is_scaled_away(claim, set);
    return any_owner_goes(k, claim, 0, goes, err);
}
