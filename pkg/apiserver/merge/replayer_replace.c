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
#include "state/contents.h"

#define IDLE_ROUNDS_MAX 4 /* in which nothing could be deleted */
#define VERSIONS_MAX 4096 /* that are read back; beyond them a finalizer counts as new */

struct clearing {
    struct api_server *server;
    struct orphan_conflicts *conflicts;
    struct draft *draft;
    const struct tx *creation;
    uint64_t fork_rv;
    struct state_snapshot *snapshot;
    void (*visit)(struct clearing *c, const struct state_object *state);
};

bool orphan_name_is_held(struct api_server *server, const struct tx *tx)
{
    const struct tx_output *output = tx->outputs;
    if (orphan_direct_input(tx, &output->key) || !orphan_exists(server, &output->key, NULL))
        return false;
    json_auto_t *current = orphan_read_object(server, &output->key);
    return kube_deleting(current) && strcmp(kube_uid(current), output->uid) != 0;
}

/* What a deletion adds, such as foregroundDeletion, asks only for the cascade. */
static bool adds_finalizer(const struct orphan_part *part, const json_t *finalizers)
{
    for (size_t i = 0; part->verb != REPLAY_DELETE && i < json_array_size(finalizers); i++) {
        const char *name = json_or_empty_(json_array_get(finalizers, i));
        if (kube_has_finalizer(part->orphan, name) && !kube_has_finalizer(part->base, name))
            return true;
    }
    return false;
}

/* Whether a part is the replay of a deletion that did not know one of the finalizers. This does not depend on
 * the fork's position, which is only estimated after a restart. */
static bool deletes_unaware(struct api_server *server, const struct orphan_part *part,
                            const json_t *finalizers)
{
    struct orphan_part original;
    bool marks = part->verb == REPLAY_DELETE && !kube_deleting(part->base), unaware = false;
    struct tx *tx =
        marks ? orphan_part_read(server, &original, orphan_root(part->tx), &part->output->key) : NULL;
    if (!tx)
        return false;
    for (size_t i = 0; i < json_array_size(finalizers); i++) {
        const char *name = json_or_empty_(json_array_get(finalizers, i));
        unaware |= !kube_has_finalizer(original.base, name) && !kube_has_finalizer(original.orphan, name);
    }
    orphan_part_close(&original);
    tx_free(tx);
    return unaware;
}

bool orphan_has_new_finalizer(struct api_server *server, const struct resource_key *key, uint64_t fork_rv)
{
    json_auto_t *current = orphan_read_object(server, key);
    const json_t *finalizers = json_at(current, "metadata", "finalizers");
    uint8_t id[TX_ID_SIZE];
    if (!json_array_size(finalizers))
        return false;
    orphan_version(server, key, id);
    for (int i = 0; i < VERSIONS_MAX; i++) {
        struct orphan_part part;
        struct tx *tx =
            orphan_precedes_fork(server, id, fork_rv) ? NULL : orphan_part_read(server, &part, id, key);
        if (!tx)
            return false;
        const struct tx_input *input = orphan_direct_input(tx, key);
        bool found = orphan_came_back(server, tx) ? deletes_unaware(server, &part, finalizers)
                                                  : adds_finalizer(&part, finalizers);
        bool is_first = !input;
        if (input)
            memcpy(id, input->tx_id, TX_ID_SIZE);
        orphan_part_close(&part);
        tx_free(tx);
        if (found || is_first)
            return found;
    }
    return true;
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

void orphan_draft_removal(struct api_server *server, struct draft *draft, const struct tx *creation)
{
    const struct resource_key *key = &creation->outputs[0].key;
    json_auto_t *current = orphan_read_object(server, key);
    struct tx *tx = orphan_removal(server, key, kube_uid(current), NULL);
    make_way_for(tx, creation);
    draft_add(draft, tx, false, NULL);
}

/* ---- what is left in a namespace, or of a custom resource ---- */

static void visit_all(struct clearing *c, const char *group, const char *resource, const char *namespace)
{
    const struct state_store_ops *ops = ledger_store_ops(c->server->ledger);
    buf_auto struct buf prefix = BUF_INIT;
    struct state_object state;
    key_encode(&prefix, &(struct resource_key){group, resource, namespace, ""});
    struct state_iter *iter = ops->iter_begin(c->snapshot, prefix.data, prefix.len, NULL, 0);
    while (draft_has_room(c->draft, 1, 0) && ops->iter_next(iter, &state))
        c->visit(c, &state);
    ops->iter_end(iter);
}

static void visit_resource(void *arg, const char *group, const char *resource, size_t count)
{
    struct clearing *c = arg;
    (void)count;
    visit_all(c, group, resource, c->creation->outputs[0].key.name);
}

static void visit_contents(struct clearing *c,
                           void (*visit)(struct clearing *c, const struct state_object *state))
{
    const struct state_store_ops *ops = ledger_store_ops(c->server->ledger);
    const struct resource_key *key = &c->creation->outputs[0].key;
    c->visit = visit;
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
}

static void tell_loss(struct clearing *c, const struct state_object *state)
{
    if (state->rv > c->fork_rv)
        orphan_tell_lost(c->server, c->conflicts, state->tx_id, &state->key, ORPHAN_LOST_DEFINITION);
}

/* What has finalizers is only marked, so that their owners can do their part. */
static void draft_deletion(struct clearing *c, const struct state_object *state)
{
    static const struct deletion_wish now = {.grace_s = 0, .policy = "Background"};
    kind_set_auto const struct kind_set *kinds = kinds_now(c->server->kinds);
    const struct schema_kind *kind = kind_set_by_resource(kinds, state->key.group, NULL, state->key.resource);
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
        visit_contents(c, draft_deletion);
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
    struct clearing c = {server, conflicts, draft, creation, fork_rv, NULL, NULL};
    enum merge_class class = merge_class_of(&creation->outputs[0].key);
    json_auto_t *intent = orphan_intent(creation);
    if (orphan_revoked(server, conflicts, creation, intent, fork_rv) ||
        orphan_has_new_finalizer(server, &creation->outputs[0].key, fork_rv))
        return ERR_CONFLICT;
    /* What goes with a namespace was noted with its deletion. Nobody could find it after a crash. */
    if (class == MERGE_DEFINITION)
        visit_contents(&c, tell_loss);
    if (merge_is_container(class) && !orphan_conflicts_write(conflicts))
        return ERR_UNAVAILABLE;
    for (int i = 0; i < IDLE_ROUNDS_MAX && orphan_name_is_held(server, creation); i++) {
        if (merge_is_container(class) && empty_container(&c))
            return ERR_UNAVAILABLE;
        if (orphan_name_is_held(server, creation))
            orphan_draft_removal(server, draft, creation);
        if (commit(draft) < 0)
            return ERR_UNAVAILABLE;
    }
    return orphan_name_is_held(server, creation) ? ERR_CONFLICT : 0;
}
