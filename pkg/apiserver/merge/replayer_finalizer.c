/* See replayer_finalizer.h. */
#include "merge/replayer_finalizer.h"

#include "client/kube.h"
#include "merge/replayer_draft.h"
#include "object/custom/crd.h"
#include "object/storage.h"
#include "object/storage_source.h"

#define VERSIONS_MAX 4096 /* that are read back; beyond them a change counts as new */
#define GENERATIONS_MAX 4 /* of dependents that are searched for new finalizers */

static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};
static const struct client_resource snapshots = {STORAGE_SNAPSHOT_GROUP, "v1alpha1", "claimsnapshots"};

/* ---- searching the merged state ---- */

struct search {
    struct api_server *server;
    const json_t *subject;
    orphan_found_fn fn;
    void *arg;
};

/* Among the objects with this prefix; without one, among the subject's dependents. */
static bool find(const struct search *s, const struct buf *prefix)
{
    const struct state_store_ops *ops = ledger_store_ops(s->server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(s->server->ledger));
    struct state_iter *iter = prefix ? ops->iter_begin(snapshot, prefix->data, prefix->len, NULL, 0)
                                     : ops->iter_index(snapshot, "owner", kube_uid(s->subject));
    struct state_object stored, state;
    bool found = false;
    while (!found && ops->iter_next(iter, &stored)) {
        json_auto_t *object = orphan_state(s->server, snapshot, &stored.key, &state)
                                  ? object_parse(s->server, &state, NULL)
                                  : NULL;
        found = object && (prefix || orphan_reference_to(object, kube_uid(s->subject))) &&
                s->fn(s->arg, &state, object, s->subject);
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return found;
}

const json_t *orphan_reference_to(const json_t *object, const char *uid)
{
    const json_t *references = json_at(object, "metadata", "ownerReferences");
    for (size_t i = 0; i < json_array_size(references); i++)
        if (!strcmp(json_str_or_empty(json_array_get(references, i), "uid"), uid))
            return json_array_get(references, i);
    return NULL;
}

bool orphan_find_dependent(struct api_server *server, const json_t *owner, orphan_found_fn fn, void *arg)
{
    return find(&(struct search){server, owner, fn, arg}, NULL);
}

static bool find_in_namespace(const struct search *s, const struct client_resource *resource)
{
    buf_auto struct buf prefix = BUF_INIT;
    key_encode(&prefix,
               &(struct resource_key){resource->group, resource->resource, kube_namespace(s->subject), ""});
    return find(s, &prefix);
}

/* ---- what the built-in finalizers wait for ---- */

static bool blocks(void *arg, const struct state_object *state, json_t *dependent, const json_t *owner)
{
    (void)arg, (void)state;
    return json_bool_at(orphan_reference_to(dependent, kube_uid(owner)), "blockOwnerDeletion");
}

static bool mounts(void *arg, const struct state_object *state, json_t *pod, const json_t *claim)
{
    (void)arg, (void)state;
    return json_at(pod, "spec", "nodeName") && storage_pod_uses(pod, kube_name(claim));
}

/* A clone, or a ClaimSnapshot. Whether it still needs the data is left to the controller. */
static bool copies(void *arg, const struct state_object *state, json_t *object, const json_t *claim)
{
    (void)arg, (void)state;
    const char *source = json_str(object, "spec", "claim") ?: json_str(object, "spec", "dataSource", "name");
    return source && !strcmp(source, kube_name(claim));
}

static bool is_blocked(struct api_server *server, const json_t *owner)
{
    return orphan_find_dependent(server, owner, blocks, NULL);
}

/* The draft does not count: a dependent whose release loses a race would be collected. */
static bool has_dependents(struct api_server *server, const json_t *owner)
{
    return orphan_has_dependents(server, kube_uid(owner));
}

static bool is_in_use(struct api_server *server, const json_t *claim)
{
    const struct search pods = {server, claim, mounts, NULL}, targets = {server, claim, copies, NULL};
    return find_in_namespace(&pods, &kube_pods) || find_in_namespace(&targets, &claims) ||
           find_in_namespace(&targets, &snapshots);
}

/* The finalizers that depend on other objects than their own. Without a function, only the controller can
 * decide. */
static const struct {
    const char *name;
    bool (*waits)(struct api_server *server, const json_t *object);
} finalizers[] = {
    {FINALIZER_FOREGROUND, is_blocked},
    {FINALIZER_ORPHAN, has_dependents},
    {STORAGE_CLAIM_FINALIZER, is_in_use},
    {CRD_FINALIZER, NULL},
    {STORAGE_ATTRIBUTES_FINALIZER, NULL},
    {SOURCE_FINALIZER, NULL},
    {"networking.k8s.io/service-cidr-finalizer", NULL},
};

bool orphan_finalizes_early(struct api_server *server, const struct orphan_part *part)
{
    for (size_t i = 0; orphan_is_by_controller(part->tx) && i < sizeof(finalizers) / sizeof(*finalizers);
         i++) {
        if (!kube_has_finalizer(part->base, finalizers[i].name) ||
            kube_has_finalizer(part->orphan, finalizers[i].name))
            continue;
        json_auto_t *current = orphan_read_object(server, &part->output->key);
        if (kube_deleting(current) && (!finalizers[i].waits || finalizers[i].waits(server, current)))
            return true;
    }
    return false;
}

/* ---- what the prevailing branch has added ---- */

struct additions {
    struct api_server *server;
    uint64_t fork_rv;
    const json_t *finalizers; /* that the object has now */
    int generation;           /* of the dependents that are searched; 0: the object itself */
};

/* Whether one of an object's versions since the fork passes a test. */
static bool has_version(const struct additions *a, const struct resource_key *key,
                        bool (*test)(const struct additions *a, const struct orphan_part *part))
{
    uint8_t id[TX_ID_SIZE];
    orphan_version(a->server, key, id);
    for (int i = 0; i < VERSIONS_MAX; i++) {
        struct orphan_part part;
        struct tx *tx = orphan_precedes_fork(a->server, id, a->fork_rv)
                            ? NULL
                            : orphan_part_read(a->server, &part, id, key);
        if (!tx)
            return false;
        const struct tx_input *input = orphan_direct_input(tx, key);
        bool found = test(a, &part), is_first = !input;
        if (input)
            memcpy(id, input->tx_id, TX_ID_SIZE);
        orphan_part_close(&part);
        tx_free(tx);
        if (found || is_first)
            return found;
    }
    return true;
}

/* What a deletion adds, such as foregroundDeletion, asks only for the cascade. */
static bool adds_finalizer(const struct orphan_part *part, const json_t *names)
{
    for (size_t i = 0; part->verb != REPLAY_DELETE && i < json_array_size(names); i++) {
        const char *name = json_or_empty_(json_array_get(names, i));
        if (kube_has_finalizer(part->orphan, name) && !kube_has_finalizer(part->base, name))
            return true;
    }
    return false;
}

/* Whether a part is the replay of a deletion that did not know one of the finalizers. This does not depend on
 * the fork's position, which is only estimated after a restart. */
static bool deletes_unaware(struct api_server *server, const struct orphan_part *part, const json_t *names)
{
    struct orphan_part original;
    bool marks = part->verb == REPLAY_DELETE && !kube_deleting(part->base), unaware = false;
    struct tx *tx =
        marks ? orphan_part_read(server, &original, orphan_root(part->tx), &part->output->key) : NULL;
    if (!tx)
        return false;
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_or_empty_(json_array_get(names, i));
        unaware |= !kube_has_finalizer(original.base, name) && !kube_has_finalizer(original.orphan, name);
    }
    orphan_part_close(&original);
    tx_free(tx);
    return unaware;
}

/* Those that controllers give to dependents, as a Job's controller to each pod, hold them only briefly. */
static bool shows_new_finalizer(const struct additions *a, const struct orphan_part *part)
{
    if (orphan_came_back(a->server, part->tx))
        return deletes_unaware(a->server, part, a->finalizers);
    return (!a->generation || !orphan_is_by_controller(part->tx)) && adds_finalizer(part, a->finalizers);
}

static bool has_new_finalizer(struct additions a, const struct resource_key *key, const json_t *object)
{
    a.finalizers = json_at(object, "metadata", "finalizers");
    return json_array_size(a.finalizers) && has_version(&a, key, shows_new_finalizer);
}

bool orphan_has_new_finalizer(struct api_server *server, const struct resource_key *key, uint64_t fork_rv)
{
    json_auto_t *current = orphan_read_object(server, key);
    return has_new_finalizer((struct additions){.server = server, .fork_rv = fork_rv}, key, current);
}

static bool blocks_with_new_finalizer(void *arg, const struct state_object *state, json_t *dependent,
                                      const json_t *owner)
{
    struct additions next = *(struct additions *)arg;
    next.generation++;
    return blocks(NULL, state, dependent, owner) &&
           (has_new_finalizer(next, &state->key, dependent) ||
            (next.generation < GENERATIONS_MAX &&
             orphan_find_dependent(next.server, dependent, blocks_with_new_finalizer, &next)));
}

static bool is_new_creation(const struct additions *a, const struct orphan_part *part)
{
    return part->verb == REPLAY_CREATE && !orphan_came_back(a->server, part->tx);
}

static bool is_new_mount(void *arg, const struct state_object *state, json_t *pod, const json_t *claim)
{
    return mounts(NULL, state, pod, claim) && kube_pod_active(pod) &&
           has_version(arg, &state->key, is_new_creation);
}

bool orphan_keeps_name(struct api_server *server, const struct resource_key *key, uint64_t fork_rv)
{
    struct additions a = {.server = server, .fork_rv = fork_rv};
    json_auto_t *current = orphan_read_object(server, key);
    return has_new_finalizer(a, key, current) ||
           (kube_has_finalizer(current, FINALIZER_FOREGROUND) &&
            orphan_find_dependent(server, current, blocks_with_new_finalizer, &a)) ||
           (kube_has_finalizer(current, STORAGE_CLAIM_FINALIZER) &&
            find_in_namespace(&(struct search){server, current, is_new_mount, &a}, &kube_pods));
}
