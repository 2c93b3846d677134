/* See replayer_spared.h. */
#include "merge/replayer_spared.h"

#include "client/kube.h"
#include "lock/lock.h"
#include "merge/replayer_draft.h"
#include "object/registry.h"

#define ACCOUNT "system:serviceaccount:kube-system:"
#define OWNERS_MAX 32   /* that are read for one object */
#define VERSIONS_MAX 32 /* of a terminating object that are read back */

static bool shares_container(const struct resource_key *a, const struct resource_key *b)
{
    return (*a->namespace && !strcmp(a->namespace, b->namespace)) ||
           (!strcmp(a->group, b->group) && !strcmp(a->resource, b->resource) &&
            !registry_by_resource(a->group, NULL, a->resource));
}

/* Whether a lock keeps the object, its namespace or its CRD. key NULL: any object. */
static bool is_kept(struct api_server *server, const struct resource_key *key)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_iter *iter = ops->iter_index(snapshot, LOCK_TERM, LOCK_TERM_VALUE);
    bool found = false;
    for (struct state_object locked; !found && ops->iter_next(iter, &locked);)
        found = !key || !key_compare(key, &locked.key) || shares_container(key, &locked.key);
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return found;
}

static bool has_kept_owner(struct api_server *server, const struct kind_set *kinds, const json_t *object)
{
    json_auto_t *queue = json_copy(json_at(object, "metadata", "ownerReferences"));
    for (size_t i = 0; i < json_array_size(queue) && i < OWNERS_MAX; i++) {
        const json_t *reference = json_array_get(queue, i);
        const struct schema_kind *kind = kind_set_by_api_version(
            kinds, json_str_or_empty(reference, "apiVersion"), json_str_or_empty(reference, "kind"));
        if (!kind)
            continue;
        const struct resource_key key = {kind->group, kind->plural,
                                         kind->namespaced ? kube_namespace(object) : "",
                                         json_str_or_empty(reference, "name")};
        json_auto_t *owner = orphan_read_object(server, &key);
        if (kube_deleting(owner) || strcmp(kube_uid(owner), json_str_or_empty(reference, "uid")) != 0)
            continue;
        if (is_kept(server, &key))
            return true;
        json_array_extend(queue, json_at(owner, "metadata", "ownerReferences"));
    }
    return false;
}

/* The transaction that made the part's base terminating. The caller frees it; NULL: unknown. */
static struct tx *find_deletion(struct api_server *server, const struct orphan_part *part)
{
    const struct resource_key *key = &part->output->key;
    struct tx *deletion = NULL, *earlier;
    for (int step = 0; step < VERSIONS_MAX; step++) {
        const struct tx_input *input = orphan_direct_input(deletion ?: part->tx, key);
        json_auto_t *version = NULL;
        if (!input || orphan_tx_read(server, input->tx_id, &earlier))
            break;
        for (size_t i = 0; !version && i < earlier->output_count; i++)
            if (!key_compare(&earlier->outputs[i].key, key))
                version = orphan_content(server, &earlier->outputs[i]);
        if (!kube_deleting(version)) {
            tx_free(earlier);
            break;
        }
        tx_free(deletion);
        deletion = earlier;
    }
    return deletion;
}

static bool is_refused_cascade(struct api_server *server, const struct orphan_part *part,
                               const struct tx *deletion)
{
    bool collects = !strcmp(deletion->user, ACCOUNT "generic-garbage-collector");
    if (!collects && strcmp(deletion->user, ACCOUNT "namespace-controller") != 0 &&
        strcmp(deletion->user, ACCOUNT "crd-controller") != 0)
        return false;
    json_auto_t *current = orphan_read_object(server, &part->output->key);
    return !kube_deleting(current) && (collects ? has_kept_owner(server, part->kinds, current ?: part->base)
                                                : is_kept(server, &part->output->key));
}

/* A provisioner would delete the data of a released volume. */
static bool releases_kept_claim(struct api_server *server, const struct orphan_part *part)
{
    const json_t *reference = json_at(part->orphan, "spec", "claimRef");
    const struct resource_key key = {"", "persistentvolumeclaims", json_str_or_empty(reference, "namespace"),
                                     json_str_or_empty(reference, "name")};
    if (!reference || !orphan_is_by_controller(part->tx) ||
        strcmp(json_str_or_empty(part->orphan, "status", "phase"), "Released") != 0 ||
        !orphan_exists(server, &key, json_str_or_empty(reference, "uid")))
        return false;
    json_auto_t *claim = orphan_read_object(server, &key);
    return !kube_deleting(claim) && (is_kept(server, &key) || has_kept_owner(server, part->kinds, claim));
}

bool orphan_is_spared(struct api_server *server, const struct orphan_part *part)
{
    if (!kube_deleting(part->base))
        return part->verb == REPLAY_DELETE
                   ? is_kept(server, NULL) && is_refused_cascade(server, part, part->tx)
                   : releases_kept_claim(server, part);
    /* What finishes a deletion, such as the removal of a finalizer, is dropped with it. */
    struct tx *deletion = is_kept(server, NULL) ? find_deletion(server, part) : NULL;
    bool spared = deletion && is_refused_cascade(server, part, deletion);
    tx_free(deletion);
    return spared;
}
