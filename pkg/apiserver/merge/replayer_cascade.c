/*
 * Cascading deletion in a merge: a namespace or a definition takes its contents along, an owner its
 * dependents. What one side of a partition wrote there while the other side deleted is deleted too, and
 * reported to its writer as lost, like two conflicting changes of one object. Controllers delete it in any
 * case, and know nothing of this.
 *
 *   the deletion was rolled back   reports what others wrote to the chain between the fork and its replay
 *   the write was rolled back      it is dropped at once, instead of being replayed and then deleted
 */
#include "merge/replayer_internal.h"

#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "chain/block.h"
#include "client/kube.h"
#include "context/custom_kinds.h"
#include "merge/merge_plan.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_finalizer.h"
#include "object/registry.h"

#define VERSIONS_MAX 64 /* of a namespace on an abandoned branch that are read back */
#define PATHS_MAX 16    /* that a note lists */

static const char lost_namespace[] = "its namespace was deleted";
static const char lost_owner[] = "its owner was deleted";

static bool is_namespace(const struct resource_key *key)
{
    const struct schema_kind *kind = registry_by_resource(key->group, NULL, key->resource);
    return kind && kind->opens_namespace;
}

/* ---- owners ---- */

static bool stays_as(struct api_server *server, const struct schema_kind *kind, const json_t *reference,
                     const char *namespace)
{
    struct resource_key key = {kind->group, kind->plural, kind->namespaced ? namespace : "",
                               json_str_or_empty(reference, "name")};
    json_auto_t *owner = orphan_read_object(server, &key);
    return !strcmp(kube_uid(owner), json_str_or_empty(reference, "uid")) &&
           !(kube_deleting(owner) && kube_has_finalizer(owner, FINALIZER_FOREGROUND));
}

static bool owner_goes(struct api_server *server, const json_t *reference, const char *namespace)
{
    const char *api_version = json_str_or_empty(reference, "apiVersion");
    custom_kinds_await(server, NULL, NULL); /* its definition may just have come back */
    kind_set_auto const struct kind_set *kinds = kinds_now(server->kinds);
    const struct schema_kind *kind =
        kind_set_by_api_version(kinds, api_version, json_str_or_empty(reference, "kind"));
    if (!kind || stays_as(server, schema_stored(kind), reference, namespace))
        return false;
    /* On its side of the cut, another definition may have had the kind's name. */
    if (kind->custom && orphan_uid_is_drafted(json_str_or_empty(reference, "uid")))
        return false;
    for (size_t i = 0; kind->custom && i < kind_set_count(kinds); i++) {
        const struct schema_kind *other = kind_set_at(kinds, i);
        if (other->custom && schema_is_storage(other) && !strcmp(other->group, kind->group) &&
            stays_as(server, other, reference, namespace))
            return false;
    }
    return true;
}

/* As the garbage collector sees it: it has owners, and none of them stays. */
static bool owners_go(struct api_server *server, const json_t *object)
{
    const json_t *owners = json_at(object, "metadata", "ownerReferences");
    size_t i;
    json_t *reference;
    json_array_foreach(owners, i, reference)
    {
        if (!owner_goes(server, reference, kube_namespace(object)))
            return false;
    }
    return json_array_size(owners) > 0;
}

bool orphan_loses_owners(struct api_server *server, const struct tx_output *output)
{
    json_auto_t *object = orphan_content(server, output);
    return owners_go(server, object);
}

/* ---- the write is the orphan ---- */

/* Whether a namespace was in this chain. One that only the abandoned branch had is merged with the namespace
 * of its name. Takes tx, which made a version of it. */
static bool was_in_chain(struct api_server *server, struct tx *tx, const struct resource_key *key)
{
    uint64_t height;
    uint32_t index;
    for (int i = 0; i < VERSIONS_MAX; i++) {
        const struct tx_input *input = orphan_direct_input(tx, key);
        struct tx *before;
        bool included = !blockstore_height_of_tx(ledger_store(server->ledger), tx->id, &height, &index, NULL);
        bool ends = included || !input || orphan_tx_read(server, input->tx_id, &before);
        tx_free(tx);
        if (ends)
            return included || input;
        tx = before;
    }
    tx_free(tx);
    return false;
}

/* By uid. Where the version that the write saw is pruned, the namespace is another one if it is younger than
 * the fork. */
static bool is_other_namespace(struct api_server *server, const struct tx_input *input,
                               const struct state_object *now, uint64_t fork_rv)
{
    struct tx *tx;
    if (!memcmp(input->tx_id, now->tx_id, TX_ID_SIZE))
        return false;
    if (orphan_tx_read(server, input->tx_id, &tx)) {
        json_auto_t *namespace = object_parse(server, now, NULL);
        return fork_rv && kube_created(namespace) > block_time_of_rv(fork_rv);
    }
    bool other = !key_compare(&tx->outputs[0].key, &input->key) && strcmp(tx->outputs[0].uid, now->uid) != 0;
    if (other)
        return was_in_chain(server, tx, &input->key);
    tx_free(tx);
    return false;
}

const char *orphan_lost_namespace(struct api_server *server, const struct orphan_part *part, uint64_t fork_rv)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct resource_key parent;
    struct state_object now;
    bool other = false;
    if (!key_parent(&parent, &part->output->key) || orphan_direct_input(part->tx, &part->output->key))
        return NULL;
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    for (const struct tx_input *input = part->tx->inputs; input < part->tx->inputs + part->tx->input_count;
         input++)
        if (!key_compare(&input->key, &parent) && orphan_state(server, snapshot, &parent, &now))
            other = is_other_namespace(server, input, &now, fork_rv);
    ops->snapshot_end(snapshot);
    return other ? lost_namespace : NULL;
}

/* Whoever changes something in a namespace after it was deleted knows of that, unless that was on the other
 * side. Nobody creates anything there. */
static bool namespace_goes(struct api_server *server, const struct orphan_part *part, uint64_t fork_rv)
{
    struct resource_key parent;
    if (!key_parent(&parent, &part->output->key))
        return false;
    json_auto_t *namespace = orphan_read_object(server, &parent);
    int64_t deleted_us = kube_time(json_str_or_empty(namespace, "metadata", "deletionTimestamp"));
    return deleted_us && (part->verb == REPLAY_CREATE || deleted_us + 1000000 > block_time_of_rv(fork_rv));
}

const char *orphan_goes_along(struct api_server *server, const struct orphan_part *part, uint64_t fork_rv)
{
    if (part->policy != ORPHAN_MERGE || part->verb == REPLAY_DELETE || orphan_finalizes(part))
        return NULL;
    if (namespace_goes(server, part, fork_rv))
        return lost_namespace;
    return part->verb == REPLAY_CREATE && owners_go(server, part->orphan) ? lost_owner : NULL;
}

/* ---- changes that go with their object ---- */

/* Those of Kubernetes itself do not count, since they are removed within moments. */
static bool has_foreign_finalizer(const json_t *object)
{
    const json_t *finalizers = json_at(object, "metadata", "finalizers");
    for (size_t i = 0; i < json_array_size(finalizers); i++) {
        const char *name = json_or_empty_(json_array_get(finalizers, i));
        if (!strstr(name, "kubernetes.io/") && strcmp(name, FINALIZER_FOREGROUND) != 0 &&
            strcmp(name, FINALIZER_ORPHAN) != 0)
            return true;
    }
    return false;
}

static char *held_note(const struct replay_decision *decision, const char *reason)
{
    struct buf text = BUF_INIT;
    buf_printf(&text, "%s; the change%s is kept while finalizers delay the deletion of the object",
               reason ?: "it was deleted", reason ? "" : " of the other side");
    for (size_t i = 0; i < decision->loss_count && i < PATHS_MAX; i++)
        buf_printf(&text, "%s%s", i ? ", " : ": ", decision->losses[i].path);
    if (decision->loss_count > PATHS_MAX)
        buf_printf(&text, " and %zu more", decision->loss_count - PATHS_MAX);
    return buf_steal(&text);
}

/* A finalizer is never lost in this way, since the deletion waits for it. Until then nothing else is. */
void orphan_tell_doomed(struct api_server *server, struct orphan_conflicts *conflicts,
                        const struct orphan_part *part, const struct replay_decision *decision,
                        const json_t *current, const char *reason)
{
    static const char finalizers[] = ".metadata.finalizers";
    mem_auto struct replay_loss *losses = mem_calloc(decision->loss_count + 1, sizeof(*losses));
    struct replay_decision rest = {.losses = losses};
    for (size_t i = 0; i < decision->loss_count; i++)
        if (strncmp(decision->losses[i].path, finalizers, strlen(finalizers)) != 0)
            losses[rest.loss_count++] = decision->losses[i];
    if (decision->loss_count && !rest.loss_count && part->verb != REPLAY_CREATE)
        return;
    json_auto_t *now = orphan_read_object(server, &part->output->key);
    bool held = !strcmp(kube_uid(now), part->output->uid) &&
                (has_foreign_finalizer(now) ||
                 (reason == lost_owner && !kube_deleting(now) && !owners_go(server, now)));
    mem_auto char *note = held ? held_note(&rest, reason) : NULL;
    if (held)
        orphan_conflict_tell(conflicts, part, &(struct replay_decision){0}, now, NULL, note);
    else
        orphan_conflict_tell(conflicts, part, &rest, current, reason, NULL);
}

/* ---- the deletion is the orphan ---- */

bool orphan_has_dependents(struct api_server *server, const char *uid)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct state_iter *iter = ops->iter_index(snapshot, "owner", uid);
    struct state_object state;
    bool found = ops->iter_next(iter, &state);
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
    return found;
}

bool orphan_takes_along(struct api_server *server, const struct orphan_part *part)
{
    if (part->policy != ORPHAN_MERGE || part->verb != REPLAY_DELETE ||
        kube_has_finalizer(part->orphan, FINALIZER_ORPHAN))
        return false;
    return merge_is_container(merge_class_of(&part->output->key)) ||
           orphan_has_dependents(server, part->output->uid);
}

/* A change of something that goes. */
struct change {
    uint8_t tx_id[TX_ID_SIZE];
    struct buf key;
    const struct tx_output *deleted; /* with which it goes */
};

struct cascade {
    const struct tx *deletion;
    struct change *changes;
    size_t count;
};

static bool defines(const struct resource_key *definition, const struct resource_key *key)
{
    size_t len = strlen(key->resource);
    return merge_class_of(definition) == MERGE_DEFINITION && !strncmp(definition->name, key->resource, len) &&
           definition->name[len] == '.' && !strcmp(definition->name + len + 1, key->group);
}

static bool belongs(const struct tx_output *deleted, const struct state_object *object)
{
    struct tx_index_term term;
    size_t pos = 0;
    if (is_namespace(&deleted->key))
        return !strcmp(object->key.namespace, deleted->key.name);
    while (state_term_next(object, &pos, &term))
        if (!strcmp(term.name, "owner") && !strcmp(term.value, deleted->uid))
            return true;
    return defines(&deleted->key, &object->key);
}

static void forget(struct cascade *c, const struct buf *key)
{
    size_t kept = 0;
    for (size_t i = 0; i < c->count; i++) {
        if (c->changes[i].key.len == key->len && !memcmp(c->changes[i].key.data, key->data, key->len))
            buf_free(&c->changes[i].key);
        else
            c->changes[kept++] = c->changes[i];
    }
    c->count = kept;
}

/* What was deleted before does not go now. */
static bool note_change(void *arg, const struct state_change *change)
{
    struct cascade *c = arg;
    struct change item = {.key = BUF_INIT};
    for (size_t i = 0; !item.deleted && i < c->deletion->output_count; i++)
        if (belongs(&c->deletion->outputs[i], &change->object))
            item.deleted = &c->deletion->outputs[i];
    if (!item.deleted)
        return true;
    memcpy(item.tx_id, change->object.tx_id, TX_ID_SIZE);
    key_encode(&item.key, &change->object.key);
    if (change->type == STATE_DELETED) {
        forget(c, &item.key);
        buf_free(&item.key);
        return true;
    }
    c->changes = mem_reallocarray(c->changes, c->count + 1, sizeof(*c->changes));
    c->changes[c->count++] = item;
    return true;
}

/* It was released, is going to be, or has another owner. */
static bool outlives_owner(struct api_server *server, const json_t *object, const struct tx_output *deleted)
{
    const json_t *references = json_at(object, "metadata", "ownerReferences");
    const json_t *own = orphan_reference_to(object, deleted->uid);
    json_auto_t *owner = orphan_read_object(server, &deleted->key);
    bool stays =
        !own || (!strcmp(kube_uid(owner), deleted->uid) && kube_has_finalizer(owner, FINALIZER_ORPHAN));
    for (size_t i = 0; !stays && i < json_array_size(references); i++) {
        const json_t *reference = json_array_get(references, i);
        stays = reference != own && !owner_goes(server, reference, kube_namespace(object));
    }
    return stays;
}

/* Why the object of a part goes with a deletion; NULL: it does not. An object that has outlived its
 * definition is reported by replayer_misfit.c. */
static const char *why_it_goes(struct api_server *server, const struct orphan_part *part,
                               const struct tx_output *deleted)
{
    if (is_namespace(&deleted->key))
        return lost_namespace;
    json_auto_t *now = orphan_read_object(server, &part->output->key);
    bool lives = !strcmp(kube_uid(now), part->output->uid) && !kube_deleting(now);
    if (defines(&deleted->key, &part->output->key))
        return lives && !orphan_exists(server, &deleted->key, deleted->uid) ? NULL : ORPHAN_LOST_DEFINITION;
    return lives && outlives_owner(server, now, deleted) ? NULL : lost_owner;
}

static void tell_part(struct api_server *server, struct orphan_conflicts *conflicts,
                      const struct orphan_part *part, const struct tx_output *deleted)
{
    const struct replay_case lost = {
        .kind = part->kind, .verb = part->verb, .base = part->base, .orphan = part->orphan};
    const char *reason = why_it_goes(server, part, deleted);
    struct replay_decision decision;
    if (!reason)
        return;
    replay_lose(&decision, &lost, NULL);
    orphan_tell_doomed(server, conflicts, part, &decision, NULL, reason);
    replay_decision_free(&decision);
}

static void tell_change(struct api_server *server, struct orphan_conflicts *conflicts,
                        const struct change *change)
{
    struct resource_key key;
    struct orphan_part part;
    struct tx *tx = key_decode(&key, change->key.data, change->key.len)
                        ? orphan_part_read(server, &part, change->tx_id, &key)
                        : NULL;
    if (!tx)
        return;
    /* What came back was known to the side that deleted. */
    if (part.policy == ORPHAN_MERGE && part.orphan && part.verb != REPLAY_DELETE &&
        !orphan_came_back(server, tx))
        tell_part(server, conflicts, &part, change->deleted);
    orphan_part_close(&part);
    tx_free(tx);
}

int orphan_tell_cascade(struct api_server *server, struct orphan_conflicts *conflicts, const struct tx *tx,
                        uint64_t fork_rv, struct err *err)
{
    struct ledger_tx_status place;
    struct cascade cascade = {.deletion = tx};
    ledger_tx_status(server->ledger, tx->id, &place);
    if (!place.rv || !fork_rv)
        return 0; /* there was nothing left to delete */
    int rc = ledger_history(server->ledger, fork_rv, place.rv, note_change, &cascade, err);
    for (size_t i = 0; i < cascade.count; i++) {
        if (!rc)
            tell_change(server, conflicts, &cascade.changes[i]);
        buf_free(&cascade.changes[i].key);
    }
    free(cascade.changes);
    return rc;
}
