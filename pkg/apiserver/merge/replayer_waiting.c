/*
 * Deferred rolled-back transactions (orphans): what each waits for, and which node replays it. See
 * replayer_thread.h.
 */
#include "merge/replayer_thread.h"

#include "base/clock.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "ledger/merging.h"
#include "validator/registry.h"

#include <sodium.h>

#define TAKE_OVER_US 2000000 /* the signer of an orphan does not answer */
#define IN_ORDER_US 60000000 /* an earlier change of the same object is waited for so long */
#define CHECK_EVERY 256

/* ---- what is put off ---- */

static void subject_of(uint8_t out[HASH_SIZE], const struct tx *tx)
{
    buf_auto struct buf bytes = BUF_INIT;
    buf_append(&bytes, tx->node_key, TX_KEY_SIZE);
    key_encode(&bytes, &tx->outputs[0].key);
    hash_content(out, bytes.data, bytes.len);
}

bool replayer_is_own(const struct api_orphans *o, const struct trial *trial)
{
    const uint8_t *self = ledger_node_public(o->server->ledger);
    return !memcmp(trial->tx->node_key, self, TX_KEY_SIZE) || !memcmp(trial->writer.node, self, TX_KEY_SIZE);
}

static void waiting_add(struct api_orphans *o, const struct waiting *item)
{
    o->waiting = mem_reallocarray(o->waiting, o->waiting_count + 1, sizeof(*o->waiting));
    o->waiting[o->waiting_count++] = *item;
}

static bool is_refusal(int code)
{
    return code == ERR_STALE || code == ERR_CONFLICT || code == ERR_EXISTS || code == ERR_NOT_FOUND;
}

void replayer_put_off(struct api_orphans *o, const struct trial *trial, int64_t since_us)
{
    struct waiting item = {.number = trial->number,
                           .time_us = trial->tx->time_us,
                           .accepted_us = trial->writer.time_us,
                           .rights = trial->rights,
                           .own = replayer_is_own(o, trial),
                           .awaited = trial->awaited,
                           .refused = is_refusal(trial->code),
                           .merged = trial->merged,
                           .since_us = since_us};
    const struct resource_key *key = &trial->tx->outputs[0].key;
    item.scope = ledger_merge_scope(*key->namespace ? key->namespace : key->name);
    subject_of(item.subject, trial->tx);
    memcpy(item.id, trial->tx->id, TX_ID_SIZE);
    memcpy(item.signer, trial->tx->node_key, TX_KEY_SIZE);
    memcpy(item.after, trial->after, TX_ID_SIZE);
    waiting_add(o, &item);
}

bool replayer_is_included(struct api_orphans *o, const uint8_t id[TX_ID_SIZE])
{
    struct blockstore *store = ledger_store(o->server->ledger);
    uint64_t height;
    uint32_t index;
    return !blockstore_height_of_tx(store, id, &height, &index, NULL) ||
           !blockstore_height_of_rebased(store, id, &height, &index, NULL);
}

bool replayer_is_to_come(struct api_orphans *o, const uint8_t id[TX_ID_SIZE])
{
    uint64_t number = blockstore_orphan_number(ledger_store(o->server->ledger), id);
    for (size_t i = 0; number && i < o->told_count; i++)
        if (o->told[i] == number)
            return false;
    return number && !replayer_is_included(o, id);
}

static bool waits_for(struct api_orphans *o, struct trial *trial, const uint8_t id[TX_ID_SIZE])
{
    bool waits = replayer_is_to_come(o, id);
    if (waits)
        memcpy(trial->after, id, TX_ID_SIZE);
    return waits;
}

/* Whether it is built on something that is to come. The numbers do not tell: what came back and was abandoned
 * a second time has a later one than what was built on it. A deletion that does not wait for its object finds
 * nothing to delete, and the object comes after it. */
bool replayer_depends(struct api_orphans *o, struct trial *trial)
{
    for (size_t i = 0; i < trial->tx->input_count; i++)
        if (waits_for(o, trial, trial->tx->inputs[i].tx_id))
            return true;
    return false;
}

/* Whether an earlier change of its node to the same object is put off. The inputs do not tell: one of
 * somebody else may stand between the two, and be done. */
bool replayer_overtakes(struct api_orphans *o, struct trial *trial)
{
    const struct tx *tx = trial->tx;
    uint8_t subject[HASH_SIZE];
    subject_of(subject, tx);
    for (size_t i = 0; i < o->waiting_count; i++) {
        const struct waiting *item = &o->waiting[i];
        if (item->time_us < tx->time_us && !memcmp(item->subject, subject, HASH_SIZE) &&
            clock_mono_us() - item->since_us < IN_ORDER_US && waits_for(o, trial, item->id))
            return true;
    }
    return false;
}

static bool awaits_rights(struct api_orphans *o, const struct waiting *later)
{
    size_t count = later->rights.needs || later->rights.revokes ? o->waiting_count : 0;
    for (size_t i = 0; i < count; i++) {
        const struct waiting *item = &o->waiting[i];
        if (item->accepted_us < later->accepted_us && rights_must_follow(&later->rights, &item->rights) &&
            memcmp(item->after, later->id, TX_ID_SIZE) != 0 &&
            clock_mono_us() - item->since_us < IN_ORDER_US && replayer_is_to_come(o, item->id))
            return true;
    }
    return false;
}

bool replayer_awaits_rights(struct api_orphans *o, const struct trial *trial)
{
    struct waiting item = {.accepted_us = trial->writer.time_us, .rights = trial->rights};
    memcpy(item.id, trial->tx->id, TX_ID_SIZE);
    return awaits_rights(o, &item);
}

void replayer_announce(struct api_orphans *o, struct buf *scopes)
{
    for (const struct waiting *item = o->waiting; item && item < o->waiting + o->waiting_count; item++)
        if (item->own && !item->merged)
            buf_append(scopes, &item->scope, sizeof(item->scope));
    ledger_merge_announce(o->server->ledger, (const uint64_t *)scopes->data, scopes->len / sizeof(uint64_t));
    o->announced_count = o->waiting_count;
}

/* ---- whose turn it is ---- */

struct members {
    struct ledger_validator *list;
    size_t count;
};

static void members_read(struct api_orphans *o, struct members *members)
{
    members->list = mem_alloc(REGISTRY_MAX * sizeof(*members->list));
    members->count = ledger_validators(o->server->ledger, members->list, REGISTRY_MAX);
    if (members->count > REGISTRY_MAX)
        members->count = REGISTRY_MAX;
}

static const struct ledger_validator *member_find(const struct members *members,
                                                  const uint8_t key[TX_KEY_SIZE])
{
    for (size_t i = 0; i < members->count; i++)
        if (!memcmp(members->list[i].key, key, TX_KEY_SIZE))
            return &members->list[i];
    return NULL;
}

/* Whether this node is to do what falls to another one, if that is away. All that falls to one node is done
 * by one other: of what was written one after the other the last is told. */
static enum turn turn_for(struct api_orphans *o, const uint8_t key[TX_KEY_SIZE], int64_t age_us,
                          const struct members *members)
{
    if (!memcmp(key, ledger_node_public(o->server->ledger), TX_KEY_SIZE))
        return TURN_NOW;
    if (age_us < TAKE_OVER_US)
        return TURN_LATER;
    /* A node that lives does it, if it has to: it is on its disk as on ours. */
    const struct ledger_validator *other = member_find(members, key);
    if (other && (other->live || other->self))
        return TURN_DONE;
    /* The one that is chosen may not have this orphan. */
    bool chosen = ledger_owns(o->server->ledger, NULL, key, TX_KEY_SIZE);
    return chosen || age_us >= 2 * TAKE_OVER_US ? TURN_NOW : TURN_LATER;
}

enum turn replayer_turn(struct api_orphans *o, const uint8_t key[TX_KEY_SIZE], int64_t age_us)
{
    struct members members;
    members_read(o, &members);
    enum turn turn = turn_for(o, key, age_us, &members);
    free(members.list);
    return turn;
}

bool replayer_is_live_peer(struct api_orphans *o, const uint8_t key[TX_KEY_SIZE])
{
    struct members members;
    members_read(o, &members);
    const struct ledger_validator *member = member_find(&members, key);
    bool live = member && member->live && !member->self;
    free(members.list);
    return live;
}

/* Of what was put off. */
static enum turn turn_of(struct api_orphans *o, const struct waiting *item, const struct members *members,
                         int64_t now_us)
{
    int64_t age_us = now_us - item->since_us;
    if (item->merged && !sodium_is_zero(item->after, TX_ID_SIZE))
        return replayer_is_to_come(o, item->after) ? TURN_LATER : TURN_NOW;
    if (item->merged)
        return age_us < TAKE_OVER_US ? TURN_LATER : TURN_NOW;
    if (replayer_is_included(o, item->id))
        return TURN_NOW;
    enum turn turn = item->own ? TURN_NOW : turn_for(o, item->signer, age_us, members);
    bool waits = turn == TURN_NOW && age_us < IN_ORDER_US &&
                 (replayer_is_to_come(o, item->after) || awaits_rights(o, item));
    return waits ? TURN_LATER : turn;
}

bool replayer_may_sign(struct api_orphans *o)
{
    struct members members;
    members_read(o, &members);
    bool known = member_find(&members, ledger_node_public(o->server->ledger)) != NULL;
    free(members.list);
    return known;
}

/* ---- later ---- */

static int by_acceptance(const void *a, const void *b)
{
    const struct waiting *x = a, *y = b;
    if (x->accepted_us != y->accepted_us)
        return x->accepted_us < y->accepted_us ? -1 : 1;
    return (x->number > y->number) - (x->number < y->number);
}

/* In their order, since later ones may be built on earlier ones. */
void replayer_look_again(struct api_orphans *o)
{
    struct members members;
    members_read(o, &members);
    struct waiting *list = o->waiting;
    size_t count = o->waiting_count;
    o->waiting = NULL;
    o->waiting_count = 0;
    qsort(list, count, sizeof(*list), by_acceptance);
    for (size_t i = 0; i < count; i++) {
        enum turn turn = replayer_stopping(o) || replayer_has_switched(o)
                             ? TURN_LATER
                             : turn_of(o, &list[i], &members, clock_mono_us());
        if (turn == TURN_NOW) {
            replayer_keep_versions(o);
            replayer_try_again(o, &list[i]);
        } else if (turn == TURN_DONE) {
            replayer_finish(o, list[i].number);
        } else {
            waiting_add(o, &list[i]);
        }
        if (i % CHECK_EVERY == 0 && orphan_conflicts_untold(o->conflicts) > REPLAYER_UNREPORTED_MAX)
            replayer_report(o);
    }
    free(list);
    free(members.list);
}
