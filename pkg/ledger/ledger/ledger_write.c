/*
 * Persists what the core asks for, and publishes the changes to subscribers.
 *
 * A block's changes go to the subscribers as soon as it is durable. During a reorg they are held back:
 * otherwise a kubelet would see a pod that both branches have disappear and come back. During this hold,
 * changes are coalesced (coalescer.h), and acknowledgements wait for a short time, since an acknowledged
 * client may expect to see its change in a watch. The hold ends when the new branch is complete and no
 * rolled-back transactions (orphans) are left. Then the net difference is published.
 */
#include "ledger/ledger_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "ledger/returns.h"
#include "validator/committee.h"
#include "validator/registry.h"
#include "validator/upgrade.h"

#include <assert.h>
#include <string.h>

#define STALLED_US (8 * 1000 * 1000)       /* a hold that comes no nearer to its end for so long is over */
#define HOLD_US (30 * 1000 * 1000)         /* and so is any other, but for what is to be written again */
#define ANSWERS_US (300 * 1000)            /* for answers: clients wait for them */
#define STUCK_US (5 * 1000 * 1000)         /* after a failure; the core tries again each second */
#define STALL_US (2 * 1000 * 1000)         /* less than the silence after which a connection ends */
#define REWIND_STALL_US (20 * 1000 * 1000) /* it may undo the blocks of months */
#define FOLD_BYTES_MAX (64u << 20)

/* ---- telling ---- */

void ledger_emit(struct ledger *ledger, enum ledger_event event)
{
    pthread_rwlock_rdlock(&ledger->subscribers_lock);
    for (const struct event_subscriber *s = ledger->event_subscribers; s; s = s->next)
        s->fn(s->arg, event);
    pthread_rwlock_unlock(&ledger->subscribers_lock);
}

static void notify(struct ledger *ledger, uint64_t height, uint64_t head_rv,
                   const struct state_change *changes, size_t count)
{
    pthread_rwlock_rdlock(&ledger->subscribers_lock);
    for (const struct subscriber *s = ledger->subscribers; s; s = s->next)
        s->fn(s->arg, height, head_rv, changes, count);
    pthread_rwlock_unlock(&ledger->subscribers_lock);
    ledger->told_rv = head_rv;
    ledger_note_shown(ledger, head_rv);
}

struct delivery {
    struct ledger *ledger;
    uint64_t height, head_rv;
};

static void on_difference(void *arg, const struct state_change *changes, size_t count)
{
    const struct delivery *d = arg;
    notify(d->ledger, d->height, d->head_rv, changes, count);
}

/* ---- holding ---- */

static void hold_prolong(struct hold *hold, int64_t now_us)
{
    int64_t at_most = hold->begun_us + HOLD_US + (hold->searched ? STALLED_US : 0);
    hold->latest_us = now_us + STALLED_US < at_most ? now_us + STALLED_US : at_most;
    hold->moved = false;
}

static void hold_begin(struct ledger *ledger, const struct block_header *fork)
{
    struct hold *hold = &ledger->hold;
    uint64_t branch = atomic_load(&ledger->branch);
    int64_t now = clock_mono_us();
    pthread_mutex_lock(&ledger->told_lock);
    if (!hold->fold) {
        *hold = (struct hold){
            .fold = coalescer_new(), .begun_us = now, .answers_us = now + ANSWERS_US, .fork_rv = UINT64_MAX};
        hold->number = ++ledger->holds;
        hold->last = &hold->first;
        branch--; /* even to odd; from odd to odd otherwise */
    }
    if (block_head_rv(fork) < hold->fork_rv) {
        hold->fork_rv = block_head_rv(fork);
        hold->fork_height = fork->height;
    }
    pthread_mutex_unlock(&ledger->told_lock);
    hold->switched = hold->searched = false;
    hold->review_height = 0;
    hold_prolong(hold, now);
    atomic_store(&ledger->branch, branch + 2);
}

static void give_held_answers(struct ledger *ledger, struct held_answer *list)
{
    while (list) {
        struct held_answer *held = list;
        list = held->next;
        if (!held->result.code)
            ledger_note_shown(ledger, held->result.rv);
        held->submission->done(held->submission->arg, &held->result);
        free(held->submission);
        free(held->message);
        free(held);
    }
}

/* The new branch is whole, and nothing is left of the orphans. */
static bool is_settled(struct ledger *ledger)
{
    const struct hold *hold = &ledger->hold;
    return hold->switched && !hold->unsettled && !atomic_load(&ledger->versions_later);
}

/* What watches have to know of the difference that is about to be told. */
static void note_disorder(struct ledger *ledger)
{
    const size_t *counts = ledger->marks.counts;
    bool early = counts[MARK_RETURNING] || counts[MARK_BACKWARD];
    bool unsettled = !is_settled(ledger) || ledger_any_backward(ledger);
    if (unsettled)
        log_info("ledger", "publishing a reorg before the replay has finished: some reads have to wait");
    if (early)
        atomic_store(&ledger->early_branch, ledger_branch(ledger));
    if (early || unsettled || counts[MARK_STAYS])
        atomic_store(&ledger->unordered_branch, ledger_branch(ledger));
}

/* No member has returned since the winning branch began, so it has no reaction to anybody's absence. */
static bool is_short_fork(struct ledger *ledger, const struct hold *hold)
{
    struct block_header first;
    return !blockstore_header_at(ledger->store, hold->fork_height + 1, &first, NULL) &&
           ledger_clock_us(ledger) - first.time_us < clock_mono_us() - ledger_last_return_us(ledger);
}

/* Subscribers are told, then those whose answers waited for it. */
static void hold_end(struct ledger *ledger)
{
    struct err err = {0};
    assert(ledger->hold.fold);
    note_disorder(ledger);
    ledger_shown_renew(ledger);
    pthread_mutex_lock(&ledger->told_lock);
    struct hold hold = ledger->hold;
    const struct state_store_ops *ops = blockstore_ops();
    struct blockstore_head head = {0};
    ledger->hold = (struct hold){0};
    pthread_mutex_unlock(&ledger->told_lock);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
    int rc = blockstore_head(ledger->store, &head, &err);
    struct delivery d = {ledger, head.header.height, ops->snapshot_rv(snapshot)};
    atomic_store(&ledger->short_fork_rv, is_short_fork(ledger, &hold) ? hold.fork_rv : 0);
    atomic_fetch_add(&ledger->branch, 1);
    if (!rc)
        rc = coalescer_difference(hold.fold, ops, snapshot, ledger->told_rv, on_difference, &d, &err);
    if (rc < 0) {
        log_error("ledger", "cannot determine what a reorg changed: %s", err.message);
        notify(ledger, d.height, d.head_rv, NULL, 0);
    }
    ops->snapshot_end(snapshot);
    coalescer_free(hold.fold);
    if (atomic_load(&ledger->final_count))
        ledger_finals_check(ledger, clock_mono_us());
    give_held_answers(ledger, hold.first);
}

/* Whether it is time to tell. What runs back is written again before that, if there is somebody who does. */
static bool is_due(struct ledger *ledger, int64_t now_us)
{
    struct hold *hold = &ledger->hold;
    if (!hold->searched && now_us < hold->latest_us && (!is_settled(ledger) || ledger_awaits_review(ledger)))
        return false;
    if (!hold->searched && hold->switched) {
        hold->searched = true;
        hold_prolong(hold, now_us);
    }
    return now_us >= hold->latest_us || !ledger_any_backward(ledger);
}

/* Also without a hold: after one that ended early, and after a start. It is said once. */
static void check_backward(struct ledger *ledger)
{
    ledger_review_marks(ledger);
    ledger_announce_placing(ledger);
    bool backward = ledger_any_backward(ledger);
    if (backward && !ledger->backward_said)
        ledger_emit(ledger, LEDGER_EVENT_BACKWARD);
    ledger->backward_said = backward;
}

int64_t ledger_hold_check(struct ledger *ledger, int64_t now_us, bool always)
{
    struct hold *hold = &ledger->hold;
    bool switching = consensus_is_switching(ledger->core);
    if (ledger->orphans_new && !switching) {
        ledger->orphans_new = false;
        ledger_emit(ledger, LEDGER_EVENT_ORPHANS);
    }
    check_backward(ledger);
    if (!hold->fold)
        return INT64_MAX;
    if (!switching && !hold->switched)
        hold->switched = hold->moved = true;
    hold->moved |= ledger_merging_progressed(ledger);
    if (hold->moved || atomic_load(&ledger->versions_later))
        hold_prolong(hold, now_us);
    if (always || is_due(ledger, now_us)) {
        hold_end(ledger);
        check_backward(ledger);
        return INT64_MAX;
    }
    check_backward(ledger);
    if (hold->answers_go)
        return hold->latest_us;
    if (now_us < hold->answers_us)
        return hold->answers_us < hold->latest_us ? hold->answers_us : hold->latest_us;
    struct held_answer *answers = hold->first;
    hold->answers_go = true;
    hold->first = NULL;
    hold->last = &hold->first;
    give_held_answers(ledger, answers);
    return hold->latest_us;
}

static void tell(struct ledger *ledger, const struct state_update *update)
{
    if (!ledger->hold.fold) {
        notify(ledger, update->height, update->head_rv, update->changes, update->change_count);
        return;
    }
    pthread_mutex_lock(&ledger->told_lock);
    for (size_t i = 0; i < update->change_count; i++)
        coalescer_note(ledger->hold.fold, &update->changes[i]);
    pthread_mutex_unlock(&ledger->told_lock);
    ledger->hold.moved |= !ledger->hold.switched || consensus_behind(ledger->core);
    if (coalescer_bytes(ledger->hold.fold) > FOLD_BYTES_MAX)
        hold_end(ledger);
}

/* ---- answers ---- */

static void unlink_submission(struct ledger *ledger, struct work *work)
{
    assert(work == (work->newer ? work->newer->older : ledger->unanswered)); /* it is answered once */
    assert(!work->older || work->older->newer == work);
    if (work->newer)
        work->newer->older = work->older;
    else
        ledger->unanswered = work->older;
    if (work->older)
        work->older->newer = work->newer;
}

static void hold_answer(struct hold *hold, struct work *submission, const struct ledger_result *result)
{
    struct held_answer *held = mem_zalloc(sizeof(*held));
    *held = (struct held_answer){submission, *result, mem_strdup(result->message), NULL};
    held->result.message = held->message ? held->message : "";
    *hold->last = held;
    hold->last = &held->next;
}

/* Who was told once is not told again. */
static void tell_submitter(struct ledger *ledger, struct work *submission, const struct ledger_result *result)
{
    if (!result->code)
        ledger_note_shown(ledger, result->rv);
    if (submission->done)
        submission->done(submission->arg, result);
    submission->done = NULL;
}

/* Nobody was told that it holds, and now somebody is told that it does not. */
static void drop_refused_orphan(struct ledger *ledger, const struct work *submission)
{
    struct err err = {0};
    if (blockstore_orphan_done(ledger->store, submission->orphan, &err) < 0)
        log_warn("ledger", "cannot mark a rolled-back transaction as done: %s", err.message);
    ledger_orphan_settled(ledger, submission->id);
}

static void note_answer(struct ledger *ledger, const struct work *submission,
                        const struct consensus_answer *a)
{
    if (!a->code || a->code == ERR_UNAVAILABLE) {
        tx_memory_drop(ledger->memory, a->tx_id);
    } else if (submission->again) {
        /* It may come in another form. */
        tx_memory_put(ledger->memory, a->tx_id, TX_MEMORY_ORPHAN, NULL);
    } else {
        tx_memory_put(ledger->memory, a->tx_id, TX_MEMORY_REJECTED, a->message);
        ledger_finals_reject(ledger, a->tx_id, a->code, a->message);
        if (submission->orphan && submission->done && a->code != ERR_INCLUDED)
            drop_refused_orphan(ledger, submission);
    }
}

void ledger_answer(struct ledger *ledger, const struct consensus_answer *answer)
{
    struct consensus_answer own = *answer, *a = &own;
    struct work *submission = a->token;
    if (a->code && ledger_contact_is_in_doubt(ledger, submission)) { /* a retry could apply it twice */
        a->code = ERR_UNAVAILABLE;
        a->message = CONSENSUS_UNCONFIRMED;
    }
    assert(submission->type == WORK_SUBMIT && !memcmp(submission->id, a->tx_id, TX_ID_SIZE));
    struct ledger_result result = {.code = a->code, .message = a->message, .height = a->height, .rv = a->rv};
    memcpy(result.tx_id, a->tx_id, TX_ID_SIZE);
    unlink_submission(ledger, submission);
    note_answer(ledger, submission, a);
    /* What comes back ends the hold, and cannot wait for it. */
    bool orphan = ledger_hold_has_orphan(ledger, a->tx_id);
    if (!a->code || a->code == ERR_INCLUDED)
        ledger_orphan_settled(ledger, a->tx_id);
    if (ledger->hold.fold && !ledger->hold.answers_go && !orphan && !submission->replay && submission->done) {
        hold_answer(&ledger->hold, submission, &result);
        return;
    }
    tell_submitter(ledger, submission, &result);
    free(submission);
}

static const struct ledger_result stopping = {.code = ERR_UNAVAILABLE, .message = "the node is stopping"};

void ledger_answer_stopping(struct ledger *ledger, struct work *submission)
{
    unlink_submission(ledger, submission);
    tell_submitter(ledger, submission, &stopping);
    free(submission);
}

bool ledger_is_stuck(struct ledger *ledger)
{
    return atomic_load(&ledger->stuck_until_us) > clock_mono_us();
}

/* Why nobody here would know what becomes of a change; NULL: that is not so. */
static const struct ledger_result *ignorance(struct ledger *ledger)
{
    static const struct ledger_result outdated = {
        .code = ERR_UNAVAILABLE,
        .message = "this node was offline for too long and has to fetch a snapshot of the state"};
    static const struct ledger_result stuck = {.code = ERR_UNAVAILABLE,
                                               .message = "the disk of this node is full or failing, so it "
                                                          "cannot keep up with the others: use another node"};
    if (atomic_load(&ledger->leaving))
        return &stopping;
    if (atomic_load(&ledger->needs_snapshot))
        return &outdated;
    return ledger_is_stuck(ledger) ? &stuck : NULL;
}

void ledger_answer_all(struct ledger *ledger)
{
    const struct ledger_result *why = ignorance(ledger);
    for (struct work *work = ledger->unanswered; work; work = work->older)
        tell_submitter(ledger, work, why);
}

static void leave(struct ledger *ledger, void *arg)
{
    (void)arg;
    atomic_store(&ledger->leaving, true);
    ledger_answer_all(ledger);
}

void ledger_end_waiting(struct ledger *ledger)
{
    ledger_call(ledger, leave, NULL);
}

bool ledger_refuse(struct ledger *ledger, struct work *submission)
{
    const struct ledger_result *why = ignorance(ledger);
    if (!why)
        return false;
    tell_submitter(ledger, submission, why);
    tx_free(submission->tx);
    free(submission);
    return true;
}

/* ---- writing ---- */

bool ledger_is_about_members(const struct resource_key *key)
{
    return *key->group && (registry_is_key(key) || upgrade_is_key(key) || committee_is_key(key));
}

/* What transactions of a block mean for those who remember them. */
static void note_included(struct ledger *ledger, const struct block *block)
{
    for (uint32_t i = 0; i < block->header.tx_count; i++)
        tx_memory_drop(ledger->memory, block->txs[i]->id);
    ledger_mark_block(ledger, block);
    ledger_review_marks(ledger);
}

static int write_block(struct ledger *ledger, const struct consensus_persist *persist, struct err *err)
{
    ledger_note_signers(ledger, persist->block);
    int rc = persist->final
                 ? blockstore_commit(ledger->store, persist->block, &persist->state, err)
                 : blockstore_commit_tentative(ledger->store, persist->block, &persist->state, err);
    if (rc < 0)
        return err_wrap(err, "block %llu was not written", (unsigned long long)persist->state.height);
    if (persist->final)
        ledger->finalized_height = persist->state.height;
    note_included(ledger, persist->block);
    if (atomic_load_explicit(&ledger->switching, memory_order_relaxed))
        ledger_merging_expect(ledger);
    ledger_note_height(ledger, persist->state.height);
    for (size_t i = 0; i < persist->state.change_count; i++)
        ledger->members_changed |= ledger_is_about_members(&persist->state.changes[i].object.key);
    ledger->members_changed |= ledger->unsaid;
    ledger->unsaid = false;
    tell(ledger, &persist->state);
    return 0;
}

static void on_undone(void *arg, const struct state_change *change)
{
    struct ledger *ledger = arg;
    ledger->members_changed |= ledger_is_about_members(&change->object.key);
    ledger_mark_undone(ledger, change);
}

/* Whoever submitted it and was not answered yet waits on: the core has it among the pending ones again. */
static void note_awaited(struct ledger *ledger, const uint8_t id[TX_ID_SIZE], uint64_t number)
{
    for (struct work *work = ledger->unanswered; work; work = work->older)
        if (!work->again && !memcmp(work->id, id, TX_ID_SIZE))
            work->orphan = number;
}

void ledger_note_orphans(struct ledger *ledger)
{
    struct err err = {0};
    struct tx *tx;
    uint64_t number;
    while (!blockstore_orphan_next(ledger->store, ledger->orphan_newest, &number, &tx, &err)) {
        assert(number > ledger->orphan_newest);
        ledger->orphan_newest = number;
        ledger->orphans_new = true;
        ledger_merging_expect(ledger);
        tx_memory_put(ledger->memory, tx->id, TX_MEMORY_ORPHAN, NULL);
        ledger_mark_orphan(ledger, tx);
        note_awaited(ledger, tx->id, number);
        tx_free(tx);
    }
}

static int write_rewind(struct ledger *ledger, uint64_t height, struct err *err)
{
    struct blockstore_head head;
    struct block_header fork;
    int rc = blockstore_head(ledger->store, &head, err);
    if (!rc)
        rc = blockstore_header_at(ledger->store, height, &fork, err);
    if (rc)
        return rc;
    ledger_save_next_fork(ledger, block_head_rv(&fork));
    ledger_shown_note(ledger);
    ledger_merging_rewind(ledger);
    ledger_note_rewind(ledger);
    atomic_store(&ledger->switching, true);
    /* Whoever reads history from here on reads another chain than subscribers know. */
    hold_begin(ledger, &fork);
    ledger->undone_rv = block_head_rv(&head.header);
    rc = blockstore_rewind(ledger->store, height, err);
    ledger_shown_save_marks(ledger);
    if (rc < 0)
        return err_wrap(err, "the chain was not rolled back to block %llu", (unsigned long long)height);
    ledger_note_orphans(ledger);
    struct abandoned abandoned = {block_head_rv(&fork), block_head_rv(&head.header), ledger->orphan_newest};
    ledger_note_abandoned(ledger, &abandoned);
    return 0;
}

/* The core repeats each write that has failed, except that of an own block, and cannot follow its peers
 * meanwhile. What was submitted here may be in their blocks. */
static void note_stuck(struct ledger *ledger, const struct consensus_persist *persist, bool failed)
{
    const unsigned kind = persist->type == CONSENSUS_PERSIST_RECORD ? FAILING_VOTES : FAILING_CHAIN;
    if (!failed)
        ledger_set_failing(ledger, ledger->failing & ~kind);
    if (!ledger->failing)
        atomic_store(&ledger->stuck_until_us, 0);
    if (!failed || (persist->type == CONSENSUS_PERSIST_BLOCK && !persist->received))
        return;
    ledger_set_failing(ledger, ledger->failing | kind);
    atomic_store(&ledger->stuck_until_us, clock_mono_us() + STUCK_US);
    ledger_answer_all(ledger);
}

bool ledger_write(struct ledger *ledger, const struct consensus_persist *persist)
{
    struct err err = {0};
    int rc = 0;
    ledger_write_begin(ledger, persist->type == CONSENSUS_PERSIST_REWIND ? REWIND_STALL_US : STALL_US);
    switch (persist->type) {
    case CONSENSUS_PERSIST_BLOCK:
        rc = write_block(ledger, persist, &err);
        break;
    case CONSENSUS_PERSIST_REWIND:
        rc = write_rewind(ledger, persist->height, &err);
        break;
    case CONSENSUS_PERSIST_RECORD:
        rc = blockstore_put_staged(ledger->store, persist->record, persist->record_len, &persist->staged,
                                   &err);
        break;
    }
    ledger_write_end(ledger);
    if (rc < 0)
        log_error("ledger", "%s", err.message);
    if (rc < 0 && blockstore_has_failed(ledger->store))
        ledger_emit(ledger, LEDGER_EVENT_STORE_FAILED);
    note_stuck(ledger, persist, rc < 0);
    return rc == 0;
}

void ledger_write_final(struct ledger *ledger, uint64_t final_height)
{
    struct err err = {0};
    assert(final_height > atomic_load(&ledger->final_height) && final_height >= ledger->finalized_height);
    bool late = final_height != ledger->finalized_height;
    ledger_write_begin(ledger, STALL_US);
    int rc = late ? blockstore_finalize(ledger->store, final_height, &err) : 0;
    ledger_write_end(ledger);
    if (rc < 0)
        log_error("ledger", "cannot record that block %llu is final: %s", (unsigned long long)final_height,
                  err.message);
    ledger->finalized_height = final_height;
    atomic_store(&ledger->final_height, final_height);
    if (atomic_load(&ledger->final_count))
        ledger_finals_check(ledger, clock_mono_us());
    if (late)
        ledger_emit(ledger, LEDGER_EVENT_FINAL);
}

void ledger_write_init(struct ledger *ledger)
{
    const struct state_store_ops *ops = blockstore_ops();
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
    ledger->told_rv = ops->snapshot_rv(snapshot);
    ledger_note_shown(ledger, ledger->told_rv);
    ledger_shown_load(ledger);
    ledger_note_shown(ledger, ledger_shown_rv(ledger));
    ops->snapshot_end(snapshot);
    ledger->finalized_height = consensus_final_height(ledger->core);
    atomic_store(&ledger->final_height, ledger->finalized_height);
    ledger_note_height(ledger, consensus_head(ledger->core)->height);
    blockstore_on_undone(ledger->store, on_undone, ledger);
    ledger_note_orphans(ledger);
    ledger_load_forks(ledger);
    ledger_review_marks(ledger);
}
