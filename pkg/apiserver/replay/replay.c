/*
 * See replay.h: decides about a rolled-back transaction (orphan) as a whole; replay_merge.c merges its
 * fields.
 */
#include "replay/replay_internal.h"

#include "codec/json.h"
#include "helpers/partition/eviction.h"
#include "kind/kind.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

static const char lost_deleted[] = "the object was deleted";
static const char lost_replaced[] = "the object was deleted, and a new object has the same name";
static const char lost_strict[] =
    "the change required a specific resourceVersion, and the object has changed";
static const char lost_exists[] = "another object was created with the same name";
static const char lost_exact[] = "the change was conditional, and the object has changed";
static const char lost_fenced[] = "the other side has also decided which node may write";
static const char lost_unknown[] = "the version that it was based on is no longer known";

static const char *uid_of(const json_t *object)
{
    return json_str_or_empty(object, "metadata", "uid");
}

/* Two objects of one name are told apart by their UIDs; one without says nothing. */
static bool is_other(const json_t *a, const json_t *b)
{
    return *uid_of(a) && *uid_of(b) && strcmp(uid_of(a), uid_of(b)) != 0;
}

static json_t *merge_root(struct replay_walk *walk, struct replay_three v)
{
    struct replay_place root = {.at = {.shape = FIELD_LEAF}, .plain = !walk->kind};
    if (walk->kind)
        root.at = field_place_of_message(walk->kind->message);
    return replay_merge(walk, root, v);
}

static void walk_free(struct replay_walk *walk)
{
    buf_free(&walk->path);
    buf_free(&walk->pattern);
}

void replay_lose(struct replay_decision *out, const struct replay_case *c, const char *reason)
{
    *out = (struct replay_decision){.outcome = REPLAY_LOST, .reason = reason};
    struct replay_walk walk = {.out = out, .kind = c->kind, .rejecting = 1};
    struct replay_three v = {c->base, c->orphan, c->current};
    if (c->orphan)
        json_decref(merge_root(&walk, v));
    walk_free(&walk);
}

static void merge(struct replay_decision *out, const struct replay_case *c, const json_t *base, bool created)
{
    json_auto_t *orphan = json_deep_copy(c->orphan);
    if (created && c->kind && kind_rules(c->kind)->forget_given)
        kind_rules(c->kind)->forget_given(orphan);
    struct replay_walk walk = {.out = out, .kind = c->kind, .created = created};
    if (c->verb == REPLAY_CHANGE)
        walk.authors = c->authors;
    json_auto_t *aligned = replay_align_taints(c, base, orphan);
    struct replay_three v = {aligned ?: base, orphan, c->current};
    json_auto_t *adopted = c->applies ? replay_adopted_paths(v) : NULL;
    walk.adopted = adopted;
    json_auto_t *shared = merge_root(&walk, v);
    walk_free(&walk);
    bool is_same = replay_same(shared, c->current);
    if (is_same && !c->applies)
        return;
    /* Who owns a field decides what the next apply removes, so that alone is worth a write. */
    json_auto_t *merged = json_deep_copy(shared);
    if (!replay_owners(c->kind, v, merged) && is_same)
        return;
    out->outcome = REPLAY_PUT;
    out->merged = json_incref(merged);
}

/* Rule 5: a create of what exists becomes an apply. One that is there already was done by somebody else. */
static void decide_create(struct replay_decision *out, const struct replay_case *c)
{
    if (!c->current) {
        out->outcome = REPLAY_PUT;
        out->merged = json_deep_copy(c->orphan);
        return;
    }
    if (c->exact && is_other(c->orphan, c->current))
        replay_lose(out, c, lost_exists);
    else if (!*uid_of(c->orphan) || is_other(c->orphan, c->current))
        merge(out, c, NULL, true);
}

bool replay_fencing_differs(const struct schema_kind *kind, const json_t *a, const json_t *b)
{
    if (!kind || !kind_rules(kind)->fencing_state || !a || !b)
        return false;
    json_auto_t *x = kind_rules(kind)->fencing_state(a), *y = kind_rules(kind)->fencing_state(b);
    return !replay_same(x, y);
}

static enum replay_author always_earlier(void *arg, const char *path)
{
    (void)arg;
    (void)path;
    return REPLAY_BY_SAME_BEFORE;
}

/* Rule 7. A node may have acknowledged writes on the strength of the change, so nothing less than another
 * change of the fencing state may defeat it. */
static void decide_fencing(struct replay_decision *out, const struct replay_case *c)
{
    struct replay_case prevailing = *c;
    prevailing.authors = (struct replay_authors){.of = always_earlier};
    if (!replay_fencing_differs(c->kind, c->base, c->current))
        merge(out, &prevailing, c->base, false);
    else if (replay_fencing_differs(c->kind, c->orphan, c->current))
        replay_lose(out, c, lost_fenced);
}

static void decide_change(struct replay_decision *out, const struct replay_case *c)
{
    const json_t *known = c->base ? c->base : c->orphan;
    if (!c->current)
        replay_lose(out, c, lost_deleted);
    else if (is_other(known, c->current))
        replay_lose(out, c, lost_replaced);
    else if (!c->exact && replay_fencing_differs(c->kind, c->base, c->orphan))
        decide_fencing(out, c);
    else if (c->strict && replay_has_rival(c))
        replay_lose(out, c, lost_strict);
    else if (c->exact && replay_has_changed(c))
        replay_lose(out, c, lost_exact);
    else
        merge(out, c, c->base, false);
}

/* Whoever changed what is deleted now has lost that, though the deletion came from the other side. */
static void remove_and_tell(struct replay_decision *out, const struct replay_case *c)
{
    const struct replay_case changed = {
        .kind = c->kind, .verb = REPLAY_CHANGE, .base = c->base, .orphan = c->current};
    if (c->base)
        replay_lose(out, &changed, NULL);
    out->outcome = REPLAY_REMOVE;
}

/* A deletion wins over changes of the same object; a later object of that name is none of its business. With
 * finalizers or a grace period a deletion is a mark first (orphan is set). */
static void decide_delete(struct replay_decision *out, const struct replay_case *c)
{
    const json_t *known = c->base ? c->base : c->orphan;
    if (!c->current || is_other(known, c->current))
        return;
    const char *refusal = !known || !*uid_of(known)           ? lost_unknown
                          : c->strict && replay_has_rival(c)  ? lost_strict
                          : c->exact && replay_has_changed(c) ? lost_exact
                                                              : NULL;
    /* Nothing is lost with it if the other side has deleted the object too. */
    if (refusal && refusal != lost_unknown && deletion_is_irrevocable(c->current))
        return;
    if (refusal)
        replay_lose(out, c, refusal);
    else if (c->orphan)
        merge(out, c, c->base, false);
    else
        remove_and_tell(out, c);
}

void replay_decide(struct replay_decision *out, const struct replay_case *c)
{
    assert(c->orphan || c->verb == REPLAY_DELETE);
    *out = (struct replay_decision){.outcome = REPLAY_NOTHING};
    switch (c->verb) {
    case REPLAY_CREATE:
        decide_create(out, c);
        break;
    case REPLAY_CHANGE:
        decide_change(out, c);
        break;
    case REPLAY_DELETE:
        decide_delete(out, c);
        break;
    }
}

json_t *replay_base(const json_t *orphan, const json_t *old_values)
{
    json_t *base = json_copy((json_t *)orphan);
    const char *name;
    json_t *old;
    json_object_foreach((json_t *)old_values, name, old)
    {
        const json_t *now = json_object_get(orphan, name);
        if (json_is_null(old))
            json_object_del(base, name);
        else if (json_is_object(old) && json_is_object(now))
            json_object_set_new(base, name, replay_base(now, old));
        else
            json_object_set(base, name, old);
    }
    return base;
}

void replay_decision_free(struct replay_decision *decision)
{
    json_decref(decision->merged);
    for (size_t i = 0; i < decision->loss_count; i++) {
        free(decision->losses[i].path);
        json_decref(decision->losses[i].winner);
        json_decref(decision->losses[i].loser);
    }
    free(decision->losses);
    *decision = (struct replay_decision){0};
}
