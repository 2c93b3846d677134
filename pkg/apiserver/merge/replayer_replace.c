/*
 * Replays an object that the losing branch recreated while the old one is still terminating here. The removal
 * of the old one is not replayed by itself: controllers and kubelets wrote it, and they would reconcile too
 * late. So the merge removes it. For a namespace or a CustomResourceDefinition that includes its remaining
 * contents, which only the prevailing side can have written.
 */
#include "merge/replayer_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "kind/deletion.h"
#include "merge/merge_plan.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_finalizer.h"
#include "merge/replayer_kinds.h"
#include "state/contents.h"

#define IDLE_ROUNDS_MAX 4 /* in which nothing could be deleted */

struct clearing {
    struct api_server *server;
    struct draft *draft;
    const struct tx *creation;
    struct state_snapshot *snapshot;
    struct buf kinds; /* see orphan_kind_refresh */
};

bool orphan_name_is_held(struct api_server *server, const struct tx *tx)
{
    const struct tx_output *output = tx->outputs;
    if (orphan_direct_input(tx, &output->key) || !orphan_exists(server, &output->key, NULL))
        return false;
    json_auto_t *current = orphan_read_object(server, &output->key);
    return kube_deleting(current) && strcmp(kube_uid(current), output->uid) != 0;
}

/* If its block is abandoned too, it has to be replayed before the creation again. */
static void make_way_for(struct tx *deletion, const struct tx *creation)
{
    struct orphan_writer writer;
    orphan_writer_of(&writer, creation);
    writer.time_us--;
    orphan_writer_pass_on(&writer, deletion);
    orphan_set_cause(deletion, creation->id);
}

/* Takes the reference to an owner from a dependent. What is drafted next is refused if this is. */
static bool draft_release(void *arg, const struct state_object *state, json_t *dependent, const json_t *owner)
{
    struct clearing *c = arg;
    json_auto_t *released = json_deep_copy(dependent);
    json_t *references = json_at(released, "metadata", "ownerReferences");
    for (size_t i = json_array_size(references); i-- > 0;)
        if (!strcmp(json_str_or_empty(json_array_get(references, i), "uid"), kube_uid(owner)))
            json_array_remove(references, i);
    if (!json_array_size(references))
        json_object_del(json_at(released, "metadata"), "ownerReferences");
    struct tx *tx = orphan_server_write(c->server, API_UPDATE, state, dependent, released);
    if (!tx)
        return false;
    make_way_for(tx, c->creation);
    uint32_t entry = draft_add(c->draft, tx, false, NULL);
    if (entry != DRAFT_NONE)
        draft_set_cause(c->draft, entry);
    return false;
}

void orphan_draft_removal(struct api_server *server, struct draft *draft, const struct tx *creation)
{
    const struct resource_key *key = &creation->outputs[0].key;
    json_auto_t *current = orphan_read_object(server, key);
    if (kube_has_finalizer(current, FINALIZER_ORPHAN))
        orphan_find_dependent(server, current, draft_release,
                              &(struct clearing){.server = server, .draft = draft, .creation = creation});
    struct tx *tx = orphan_removal(server, key, kube_uid(current), NULL);
    make_way_for(tx, creation);
    draft_add(draft, tx, false, NULL);
}

/* ---- what is left in a namespace, or of a custom resource ---- */

/* What has finalizers is only marked, so that their owners can do their part. */
static void draft_deletion(struct clearing *c, const struct state_object *state)
{
    static const struct deletion_wish now = {.grace_s = 0, .policy = "Background"};
    kind_set_auto const struct kind_set *kinds = kinds_now(c->server->kinds);
    const struct schema_kind *kind = kind_set_by_resource(kinds, state->key.group, NULL, state->key.resource);
    orphan_kind_refresh(c->server, &c->kinds, &kinds, &kind);
    json_auto_t *live = kind ? object_parse(c->server, state, NULL) : NULL, *marked = NULL;
    enum deletion outcome = live ? deletion_decide(kind, live, &now, clock_wall_us(), &marked) : DELETION_NOW;
    struct tx *tx = outcome == DELETION_NOW ? orphan_removal(c->server, &state->key, state->uid, NULL)
                    : outcome == DELETION_MARK
                        ? orphan_server_write(c->server, API_DELETE, state, live, marked)
                        : NULL;
    if (!tx)
        return;
    make_way_for(tx, c->creation);
    draft_add(c->draft, tx, false, NULL);
}

static void visit_all(struct clearing *c, const char *group, const char *resource, const char *namespace)
{
    const struct state_store_ops *ops = ledger_store_ops(c->server->ledger);
    buf_auto struct buf prefix = BUF_INIT;
    struct state_object state;
    key_encode(&prefix, &(struct resource_key){group, resource, namespace, ""});
    struct state_iter *iter = ops->iter_begin(c->snapshot, prefix.data, prefix.len, NULL, 0);
    while (draft_has_room(c->draft, 1, 0) && ops->iter_next(iter, &state))
        draft_deletion(c, &state);
    ops->iter_end(iter);
}

static void visit_resource(void *arg, const char *group, const char *resource, size_t count)
{
    struct clearing *c = arg;
    (void)count;
    visit_all(c, group, resource, c->creation->outputs[0].key.name);
}

static void draft_contents(struct clearing *c)
{
    const struct state_store_ops *ops = ledger_store_ops(c->server->ledger);
    const struct resource_key *key = &c->creation->outputs[0].key;
    c->snapshot = ops->snapshot_begin(ledger_store(c->server->ledger));
    /* Once another node has replaced it, what is under its name belongs to the new one. */
    if (!orphan_name_is_held(c->server, c->creation)) {
        ops->snapshot_end(c->snapshot);
        return;
    }
    if (merge_class_of(key) == MERGE_NAMESPACE) {
        state_contents(ops, c->snapshot, key->name, visit_resource, c);
    } else {
        mem_auto char *name = mem_strdup(key->name);
        char *group = name;
        const char *resource = strsep(&group, ".");
        visit_all(c, group ?: "", resource, NULL);
    }
    ops->snapshot_end(c->snapshot);
    orphan_kind_cache_free(&c->kinds);
}

/* Returns how many came in; -1: this node cannot write at the moment. */
static int commit(struct draft *draft)
{
    int included = 0;
    draft_commit(draft);
    for (uint32_t i = 0; included >= 0 && i < draft_count(draft); i++) {
        int code = draft_result(draft, i)->code;
        included = orphan_is_temporary(code) ? -1 : included + !code;
    }
    draft_reset(draft);
    return included;
}

static int empty_container(struct clearing *c)
{
    for (int idle = 0; idle < IDLE_ROUNDS_MAX;) {
        draft_contents(c);
        if (!draft_count(c->draft))
            return 0;
        int included = commit(c->draft);
        if (included < 0)
            return ERR_UNAVAILABLE;
        idle += !included;
    }
    log_warn("replay", "some objects of the old %s cannot be deleted", c->creation->outputs[0].key.name);
    return 0;
}

int orphan_free_name(struct api_server *server, struct orphan_conflicts *conflicts, struct draft *draft,
                     const struct tx *creation, uint64_t fork_rv)
{
    struct clearing c = {.server = server, .draft = draft, .creation = creation};
    enum merge_class class = merge_class_of(&creation->outputs[0].key);
    json_auto_t *intent = orphan_intent(creation);
    if (orphan_revoked(server, conflicts, creation, intent, fork_rv) ||
        orphan_keeps_name(server, &creation->outputs[0].key, fork_rv))
        return ERR_CONFLICT;
    if (merge_is_container(class) && !orphan_conflicts_write(conflicts))
        return ERR_UNAVAILABLE;
    for (int i = 0; i < IDLE_ROUNDS_MAX && orphan_name_is_held(server, creation); i++) {
        if (merge_is_container(class) && empty_container(&c))
            return ERR_UNAVAILABLE;
        if (orphan_name_is_held(server, creation))
            orphan_draft_removal(server, draft, creation);
        draft_set_cause(draft, DRAFT_NONE);
        if (commit(draft) < 0)
            return ERR_UNAVAILABLE;
    }
    return orphan_name_is_held(server, creation) ? ERR_CONFLICT : 0;
}
