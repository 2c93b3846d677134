/* See replayer_owner.h. */
#include "merge/replayer_owner.h"

#include "client/kube.h"
#include "context/custom_kinds.h"
#include "merge/replayer_draft.h"
#include "object/selector/selector.h"

#include <string.h>

static bool was_created_on_branch(const struct orphan_aliases *known, const char *uid)
{
    return json_object_get(known->created, uid) != NULL;
}

/* A controller releases what its selector does not match, and nobody would delete that later. So it is with
 * the pods of a Job, whose selector has its UID. Claims are not selected. */
static bool would_release(const struct schema_kind *kind, const json_t *owner, const struct orphan_part *part,
                          const json_t *dependent)
{
    struct selector *selector;
    bool selects = !strcmp(kind->group, "apps") || !strcmp(kind->group, "batch");
    if (!selects || !json_at(owner, "spec", "selector") ||
        !strcmp(part->output->key.resource, "persistentvolumeclaims") ||
        selector_from_object(&selector, json_at(owner, "spec", "selector"), NULL))
        return false;
    bool matches = selector_matches_labels(selector, json_at(dependent, "metadata", "labels"));
    selector_free(selector);
    return !matches;
}

static bool redirect_reference(struct api_server *server, const struct orphan_part *part,
                               const json_t *dependent, json_t *reference)
{
    kind_set_auto const struct kind_set *kinds = kinds_now(server->kinds);
    const struct schema_kind *kind = kind_set_by_api_version(
        kinds, json_str_or_empty(reference, "apiVersion"), json_str_or_empty(reference, "kind"));
    if (!kind || kind_rules(kind)->stay_apart)
        return false;
    kind = schema_stored(kind);
    const struct resource_key key = {kind->group, kind->plural,
                                     kind->namespaced ? part->output->key.namespace : "",
                                     json_str_or_empty(reference, "name")};
    if (orphan_exists(server, &key, json_str_or_empty(reference, "uid")))
        return false;
    json_auto_t *owner = orphan_read_object(server, &key);
    if (!owner || kube_deleting(owner) ||
        (json_bool_at(reference, "controller") && would_release(kind, owner, part, dependent)))
        return false;
    json_set_str(reference, "uid", kube_uid(owner));
    return true;
}

static bool redirect_object(struct api_server *server, const struct orphan_aliases *known,
                            const struct orphan_part *part, json_t *object)
{
    bool changed = false;
    size_t i;
    json_t *reference;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, reference)
    {
        if (was_created_on_branch(known, json_str_or_empty(reference, "uid")))
            changed |= redirect_reference(server, part, object, reference);
    }
    return changed;
}

/* Whether no object but this one has its name, and only the abandoned branch has written it. */
static bool is_only_on_branch(struct api_server *server, const struct orphan_aliases *known,
                              const struct tx_output *output)
{
    return was_created_on_branch(known, output->uid) &&
           (orphan_exists(server, &output->key, output->uid) || !orphan_exists(server, &output->key, NULL));
}

bool orphan_redirect_owners(struct api_server *server, struct orphan_aliases *known, struct orphan_part *part)
{
    if (part->policy == ORPHAN_DROP || part->output->lock_len)
        return false;
    if (part->verb == REPLAY_CREATE) {
        known->created = known->created ?: json_object();
        json_object_set_new(known->created, part->output->uid, json_true());
    }
    bool changed = redirect_object(server, known, part, part->base);
    changed |= redirect_object(server, known, part, part->orphan);
    /* It would have come back as it is, and so would each later change by a controller. */
    if (changed && part->policy == ORPHAN_AS_IS && is_only_on_branch(server, known, part->output))
        part->policy = ORPHAN_QUIET;
    return changed;
}
