/*
 * Monotonic resourceVersions across a reorg. An abandoned branch may have shown a later version of an object
 * than the new branch has, and a later position of the chain. Both would then be older than what clients have
 * seen. So before a reorg is published, a callback (ledger_keep_versions) rewrites such objects unchanged,
 * which gives the surviving content the newest version. The marks (marks.h) record which objects these are,
 * even if the reorg was published earlier or the process has ended.
 *
 * Until an object is in place (marks.h), reads are served as if there had been no reorg (ledger_told), or, if
 * that state is no longer known, not at all (ledger_withholds).
 */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "lock/lock.h"

#include <assert.h>
#include <string.h>

#define PATIENCE_US (60 * 1000 * 1000) /* a node that cannot write is to serve reads in the end */

static void look_again(struct ledger *ledger, void *arg)
{
    (void)arg;
    ledger->backward_said = false; /* a round ends with a look at the hold */
}

void ledger_keep_versions(struct ledger *ledger, bool keeps)
{
    atomic_store(&ledger->keeps_versions, keeps);
    ledger_shown_renew(ledger);
    atomic_store(&ledger->marks_until_us, clock_mono_us() + PATIENCE_US);
    if (atomic_exchange(&ledger->versions_later, false) ||
        (keeps && (ledger_shown_rv(ledger) || atomic_load(&ledger->has_marks))))
        ledger_call(ledger, look_again, NULL);
}

void ledger_note_shown(struct ledger *ledger, uint64_t rv)
{
    int64_t time_us = block_time_of_rv(rv), known_us = atomic_load(&ledger->newest_us);
    while (time_us > known_us && !atomic_compare_exchange_weak(&ledger->newest_us, &known_us, time_us))
        ;
}

/* ---- what happens to marks ---- */

/* They get on. What reads have ceased to wait for, they do not wait for again. told_lock is held. */
static void prolong(struct ledger *ledger)
{
    int64_t now_us = clock_mono_us();
    if (now_us >= atomic_exchange(&ledger->marks_until_us, now_us + PATIENCE_US) &&
        atomic_load(&ledger->keeps_versions))
        for (struct mark *mark = ledger->marks.first; mark; mark = mark->next)
            mark->overdue = true;
}

void ledger_mark_undone(struct ledger *ledger, const struct state_change *change)
{
    pthread_mutex_lock(&ledger->told_lock);
    prolong(ledger);
    if (marks_undo(&ledger->marks, change, ledger->undone_rv, ledger->hold.number))
        coalescer_note_undone(ledger->hold.fold, change);
    else
        coalescer_note(ledger->hold.fold, change);
    atomic_store(&ledger->has_marks, true);
    pthread_mutex_unlock(&ledger->told_lock);
}

/* One that comes without marks was handed over by a clone, or the process has ended before they were
 * written. All that is known then is that it was shown before now. */
void ledger_mark_orphan(struct ledger *ledger, const struct tx *tx)
{
    struct hold *hold = &ledger->hold;
    uint64_t now_rv = block_rv(ledger_clock_us(ledger), 0), shown_rv = ledger_shown_rv(ledger);
    ledger_orphan_settled(ledger, tx->id); /* so that it counts once */
    pthread_mutex_lock(&ledger->told_lock);
    prolong(ledger);
    marks_add_orphan(&ledger->marks, tx, now_rv > shown_rv ? now_rv : shown_rv)->hold = hold->number;
    hold->unsettled += hold->number != 0;
    atomic_store(&ledger->has_marks, true);
    pthread_mutex_unlock(&ledger->told_lock);
}

bool ledger_hold_has_orphan(const struct ledger *ledger, const uint8_t id[TX_ID_SIZE])
{
    const struct marked_orphan *orphan = marks_orphan(&ledger->marks, id);
    return orphan && orphan->hold && orphan->hold == ledger->hold.number;
}

void ledger_orphan_settled(struct ledger *ledger, const uint8_t id[TX_ID_SIZE])
{
    struct marked_orphan *orphan = marks_orphan(&ledger->marks, id);
    if (!orphan || orphan->settled)
        return;
    if (ledger_hold_has_orphan(ledger, id)) {
        assert(ledger->hold.unsettled > 0);
        ledger->hold.unsettled--;
        ledger->hold.moved = true;
    }
    pthread_mutex_lock(&ledger->told_lock);
    prolong(ledger);
    marks_settle(&ledger->marks, orphan);
    pthread_mutex_unlock(&ledger->told_lock);
}

static bool will_be_answered(const struct ledger *ledger, const struct tx *tx)
{
    for (const struct work *work = ledger->unanswered; work; work = work->older)
        if (!work->again && !work->replay && !memcmp(work->id, tx->id, TX_ID_SIZE))
            return true;
    return false;
}

void ledger_mark_block(struct ledger *ledger, const struct block *block)
{
    for (uint32_t t = 0; ledger->marks.first && t < block->header.tx_count; t++) {
        const struct tx *tx = block->txs[t];
        ledger_orphan_settled(ledger, tx->id);
        ledger_orphan_settled(ledger, tx->original);
        pthread_mutex_lock(&ledger->told_lock);
        for (size_t i = 0; i < tx->output_count; i++) {
            struct mark *mark = marks_find(&ledger->marks, &tx->outputs[i].key);
            if (!mark)
                continue;
            mark->written = mark->written || (mark->orphans && will_be_answered(ledger, tx));
            marks_doubt(&ledger->marks, mark);
        }
        pthread_mutex_unlock(&ledger->told_lock);
    }
}

/* ---- what is to be written again ---- */

/* Written again where only the head is too old: it is in every cluster, and nobody works with it. */
static const struct resource_key bystander = {"", "namespaces", "", "kube-public"};

bool ledger_tx_wants_final(const struct tx *tx)
{
    size_t len = strlen(LEDGER_INTENT_FINAL);
    return tx->intent && tx->intent_len >= len && !memcmp(tx->intent, LEDGER_INTENT_FINAL, len);
}

/* Its client may have been told that version, or will be, also by this node: a block that wrote it again
 * could be abandoned at the moment of the answer, and come back afterwards. */
static bool keeps_its_version(struct ledger *ledger, const struct state_object *object)
{
    struct tx *tx;
    if (blockstore_tx(ledger->store, object->tx_id, &tx, NULL))
        return false;
    bool keeps = ledger_tx_wants_final(tx);
    tx_free(tx);
    return keeps;
}

/* A node cannot rewrite an object that has a locking script. */
static enum mark_standing standing_of(struct ledger *ledger, const struct mark *mark,
                                      const struct state_object *now)
{
    if (now->rv >= mark->seen_rv || (now->lock_len && !lock_has_keys(now->lock, now->lock_len)))
        return MARK_PLACED;
    bool same = now->content_len && !memcmp(now->content_hash, mark->seen_hash, HASH_SIZE);
    bool stays = mark->seen_rv > ledger_reachable_rv(ledger) || (same && keeps_its_version(ledger, now));
    return stays ? MARK_STAYS : MARK_BACKWARD;
}

/* Validators' objects are the consensus manager's alone. told_lock is held. */
static void review(struct ledger *ledger, struct state_snapshot *snapshot, struct mark *mark)
{
    const struct state_store_ops *ops = blockstore_ops();
    struct resource_key key;
    struct state_object now;
    bool counts = key_decode(&key, mark->key, mark->key_len) && strcmp(key.group, REGISTRY_GROUP) != 0;
    if (counts && mark->orphans && !mark->written)
        return;
    bool there = counts && !ops->get(snapshot, &key, &now, NULL);
    enum mark_standing standing = there ? standing_of(ledger, mark, &now) : MARK_PLACED;
    if (mark->standing == MARK_RETURNING) {
        mark->least_rv = there ? now.rv : counts ? ops->snapshot_rv(snapshot) : 0;
        mark->placing = ledger_placings(ledger) + 1;
        atomic_store(&ledger->newest_placing, mark->placing);
    }
    if (mark->standing == MARK_BACKWARD && standing != MARK_BACKWARD) {
        ledger->hold.moved = true;
        prolong(ledger);
    }
    marks_set(&ledger->marks, mark, standing);
}

/* Blocks that are still to come may be older than what was seen, as long as the head is. */
static bool marks_are_done(const struct ledger *ledger)
{
    const size_t *counts = ledger->marks.counts;
    return !ledger->hold.fold && !counts[MARK_RETURNING] && !counts[MARK_BACKWARD] &&
           !consensus_is_switching(ledger->core) &&
           block_head_rv(consensus_head(ledger->core)) >= ledger_shown_rv(ledger);
}

void ledger_review_marks(struct ledger *ledger)
{
    if (!ledger->marks.first)
        return;
    pthread_mutex_lock(&ledger->told_lock);
    if (ledger->marks.doubtful) {
        const struct state_store_ops *ops = blockstore_ops();
        struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
        for (struct mark *mark; (mark = marks_next_doubtful(&ledger->marks));)
            review(ledger, snapshot, mark);
        ops->snapshot_end(snapshot);
    }
    bool done = marks_are_done(ledger);
    if (done) {
        marks_clear(&ledger->marks);
        atomic_store(&ledger->cleared_placing, atomic_load(&ledger->newest_placing));
    }
    atomic_store(&ledger->has_marks, !done);
    pthread_mutex_unlock(&ledger->told_lock);
    if (done)
        ledger_shown_drop_marks(ledger);
}

void ledger_announce_placing(struct ledger *ledger)
{
    uint64_t newest = atomic_load(&ledger->newest_placing);
    if (newest == ledger_placings(ledger))
        return;
    atomic_store(&ledger->placings, newest);
    ledger_emit(ledger, LEDGER_EVENT_PLACING);
}

/* A hold lets its orphans come first: they may be built on what would be written again. */
bool ledger_any_backward(const struct ledger *ledger)
{
    if (!atomic_load(&ledger->keeps_versions) || (ledger->hold.fold && !ledger->hold.searched))
        return false;
    return (ledger->marks.counts[MARK_BACKWARD] && !consensus_is_switching(ledger->core)) ||
           ledger_head_is_backward(ledger);
}

struct copying {
    struct ledger_backward *list;
    size_t count;
};

/* False: that was tried for long enough. */
static bool ask_for(struct ledger *ledger, struct mark *mark, int64_t now_us)
{
    if (!mark->asked_us)
        mark->asked_us = now_us;
    if (now_us - mark->asked_us < PATIENCE_US)
        return true;
    log_warn("ledger",
             "cannot rewrite an object after a reorg: clients may see an older version than before");
    pthread_mutex_lock(&ledger->told_lock);
    marks_set(&ledger->marks, mark, MARK_STAYS);
    pthread_mutex_unlock(&ledger->told_lock);
    return false;
}

static void copy_backward(struct ledger *ledger, void *arg)
{
    struct copying *c = arg;
    int64_t now_us = clock_mono_us();
    c->list = mem_calloc(LEDGER_BACKWARD_MAX, sizeof(*c->list));
    ledger_review_marks(ledger);
    struct mark *mark = ledger_any_backward(ledger) ? ledger->marks.first : NULL;
    for (; mark && c->count < LEDGER_BACKWARD_MAX; mark = mark->next)
        if (mark->standing == MARK_BACKWARD && ask_for(ledger, mark, now_us))
            buf_append(&c->list[c->count++].key, mark->key, mark->key_len);
    if (!c->count && ledger_any_backward(ledger))
        key_encode(&c->list[c->count++].key, &bystander);
    if (!c->count) /* who asks goes to sleep */
        ledger->backward_said = false;
}

size_t ledger_backward(struct ledger *ledger, struct ledger_backward **out)
{
    struct copying copying = {0};
    ledger_call(ledger, copy_backward, &copying);
    *out = copying.list;
    return copying.count;
}

/* ---- what may be read ---- */

static bool is_withheld(const struct ledger *ledger, const struct mark *mark, bool told)
{
    return mark && mark_is_open(mark) && !mark->overdue &&
           !(told && mark->hold && mark->hold == ledger->hold.number);
}

static bool any_withheld(const struct ledger *ledger, const struct resource_key *key, bool told)
{
    buf_auto struct buf prefix = BUF_INIT;
    key_encode(&prefix, key);
    for (const struct mark *mark = ledger->marks.first; mark; mark = mark->next)
        if (is_withheld(ledger, mark, told) && mark->key_len >= prefix.len &&
            !memcmp(mark->key, prefix.data, prefix.len))
            return true;
    return false;
}

bool ledger_withholds(struct ledger *ledger, const struct resource_key *key, bool told)
{
    if (!atomic_load(&ledger->has_marks) || clock_mono_us() >= atomic_load(&ledger->marks_until_us))
        return false;
    pthread_mutex_lock(&ledger->told_lock);
    bool withheld = *key->name ? is_withheld(ledger, marks_find(&ledger->marks, key), told)
                               : any_withheld(ledger, key, told);
    pthread_mutex_unlock(&ledger->told_lock);
    return withheld;
}

uint64_t ledger_placings(const struct ledger *ledger)
{
    return atomic_load(&ledger->placings);
}

bool ledger_may_displace(const struct ledger *ledger, uint64_t since)
{
    return atomic_load(&ledger->has_marks) || atomic_load(&ledger->cleared_placing) > since;
}

static bool was_displaced(const struct mark *mark, uint64_t since)
{
    return mark && !mark->overdue && (mark->standing == MARK_RETURNING || mark->placing > since);
}

static bool any_displaced(const struct marks *marks, const char *key, size_t key_len, uint64_t since)
{
    if (key[key_len - 1])
        return was_displaced(marks_find_bytes(marks, key, key_len), since);
    for (const struct mark *mark = marks->first; mark; mark = mark->next)
        if (was_displaced(mark, since) && mark->key_len >= key_len && !memcmp(mark->key, key, key_len))
            return true;
    return false;
}

/* Of marks that were forgotten meanwhile it is not known whose they were. */
bool ledger_displaces(struct ledger *ledger, const void *key, size_t key_len, uint64_t since)
{
    if (!ledger_may_displace(ledger, since) || clock_mono_us() >= atomic_load(&ledger->marks_until_us))
        return false;
    pthread_mutex_lock(&ledger->told_lock);
    bool displaced =
        atomic_load(&ledger->cleared_placing) > since || any_displaced(&ledger->marks, key, key_len, since);
    pthread_mutex_unlock(&ledger->told_lock);
    return displaced;
}

uint64_t ledger_whole_rv(struct ledger *ledger, const struct resource_key *key)
{
    pthread_mutex_lock(&ledger->told_lock);
    const struct mark *mark = marks_find(&ledger->marks, key);
    uint64_t rv = !mark ? 0 : mark->standing == MARK_RETURNING ? UINT64_MAX : mark->least_rv;
    pthread_mutex_unlock(&ledger->told_lock);
    return rv;
}

uint64_t ledger_short_fork_rv(const struct ledger *ledger)
{
    return atomic_load(&ledger->short_fork_rv);
}

uint64_t ledger_early_branch(const struct ledger *ledger)
{
    return atomic_load(&ledger->early_branch);
}

bool ledger_told(struct ledger *ledger, const void *prefix, size_t prefix_len, struct ledger_told *told,
                 ledger_told_fn fn, void *arg)
{
    if (ledger_branch(ledger) % 2 == 0)
        return false;
    buf_auto struct buf copy = BUF_INIT;
    pthread_mutex_lock(&ledger->told_lock);
    bool held = ledger->hold.fold != NULL;
    *told = (struct ledger_told){ledger->told_rv, ledger->hold.fork_rv};
    if (held)
        coalescer_copy_published(ledger->hold.fold, prefix, prefix_len, &copy);
    pthread_mutex_unlock(&ledger->told_lock);
    coalescer_read_published(&copy, fn, arg);
    return held;
}
