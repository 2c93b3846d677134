/* See unblocking.h. The rules that are named are those of docs/internals/chain-format.md. */
#include "factory/unblocking.h"

#include "base/fnv.h"
#include "base/mem.h"
#include "state/counter.h"
#include "validator/rbac_policy.h"

#include <sys/param.h>

#define SLOTS 4096

struct unblocking {
    uint64_t known_after;
    uint64_t permissions;    /* T10, T12: an RBAC object was written */
    uint64_t heights[SLOTS]; /* by slot_of_key and slot_of */
};

struct unblocking *unblocking_new(uint64_t height)
{
    struct unblocking *u = mem_zalloc(sizeof(*u));
    u->known_after = height;
    return u;
}

static size_t slot_of(const char *kind, const char *name)
{
    return fnv64_text(fnv64_text(FNV64_START, kind), name) % SLOTS;
}

static size_t slot_of_key(const struct resource_key *key)
{
    return fnv64_text(fnv64_text(fnv64_text(FNV64_START, key->resource), key->namespace), key->name) % SLOTS;
}

static bool is_same_claim(const struct tx_claim *a, const struct tx_claim *b)
{
    return a->node && b->node && !strcmp(a->node, b->node) && a->cpu_milli == b->cpu_milli &&
           a->memory_bytes == b->memory_bytes && a->pods == b->pods;
}

/* ---- changes ---- */

static void raise_to(uint64_t *latest, uint64_t height)
{
    *latest = MAX(*latest, height);
}

/* T13, T14. now is NULL after a deletion. The claim of a Node is its capacity. */
static void note_released(struct unblocking *u, const struct state_object *old,
                          const struct state_object *now, uint64_t height)
{
    if (old->claim.node && !(now && is_same_claim(&old->claim, &now->claim)))
        raise_to(&u->heights[slot_of("claim", old->claim.node)], height);
    struct tx_index_term term;
    for (size_t at = 0; state_term_next(old, &at, &term);) {
        struct counter_claim claim;
        int64_t kept = 0;
        if (!counter_claim_read(&claim, &term))
            continue;
        if (now)
            counter_add_object(&kept, &claim, now);
        if (kept < claim.amount)
            raise_to(&u->heights[slot_of("counter", claim.counter)], height);
    }
}

void unblocking_note(struct unblocking *u, const struct state_change *changes, size_t count, uint64_t height)
{
    for (const struct state_change *change = changes; change < changes + count; change++) {
        const struct resource_key *key = &change->object.key;
        const bool is_deleted = change->type == STATE_DELETED;
        /* T8, and T7 for the namespaces and nodes that indirect inputs name. */
        if (is_deleted || (change->type == STATE_ADDED && !*key->namespace))
            raise_to(&u->heights[slot_of_key(key)], height);
        if (!is_deleted && rbac_is_policy_key(key))
            raise_to(&u->permissions, height);
        if (change->has_old)
            note_released(u, &change->old, is_deleted ? NULL : &change->object, height);
    }
}

/* ---- transactions ---- */

static bool concerns_counters(const struct unblocking *u, const struct tx_output *output,
                              uint64_t sent_height)
{
    for (size_t i = 0; i < output->term_count; i++) {
        struct counter_claim claim;
        if (counter_claim_read(&claim, &output->terms[i]) && claim.limit != COUNTER_NO_LIMIT &&
            u->heights[slot_of("counter", claim.counter)] > sent_height)
            return true;
    }
    return false;
}

static bool concerns_object(const struct unblocking *u, const struct tx_output *output, uint64_t sent_height,
                            struct state_view *view)
{
    const bool was_deleted = u->heights[slot_of_key(&output->key)] > sent_height;
    const bool has_more_room =
        output->claim.node && u->heights[slot_of("claim", output->claim.node)] > sent_height;
    if (!was_deleted && !has_more_room)
        return false;
    struct state_object old;
    const bool creates = state_view_get(view, &output->key, &old, NULL) != 0;
    return creates || (has_more_room && !is_same_claim(&old.claim, &output->claim));
}

bool unblocking_concerns(const struct unblocking *u, const struct tx *tx, struct state_view *view)
{
    if (MAX(u->known_after, u->permissions) > tx->sent_height)
        return true;
    for (size_t i = 0; i < tx->input_count; i++)
        if (tx->inputs[i].kind == TX_INPUT_INDIRECT &&
            u->heights[slot_of_key(&tx->inputs[i].key)] > tx->sent_height)
            return true;
    for (size_t i = 0; i < tx->output_count; i++)
        if (concerns_object(u, &tx->outputs[i], tx->sent_height, view) ||
            concerns_counters(u, &tx->outputs[i], tx->sent_height))
            return true;
    return false;
}
