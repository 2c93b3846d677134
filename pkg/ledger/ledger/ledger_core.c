/*
 * The ledger's event loop: which thread runs the consensus core ("has the core"), and with which events.
 *
 * One thread at a time has the core. The ledger's own thread takes everything that is queued, builds one
 * block from it, commits it, responds, and checks the queue again. A request's thread that finds the core
 * free runs one such round itself, which saves two hand-offs between threads. Events that arrive
 * during a round wait in the queue, so submissions share the next block's commit (group commit).
 *
 * The peer manager's thread never takes the core: any round may wait for the disk, and heartbeats must not.
 *
 * The ledger's thread also runs the timers: it sleeps until the next deadline of the core, of held watch
 * events, or of a caller that waits for a final block. An idle single node has no deadline.
 */
#include "ledger/ledger_internal.h"

#include "consensus/holders.h"
#include "consensus/recovery.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "validator/rbac_policy.h"
#include "validator/registry.h"

#include <assert.h>
#include <string.h>
#include <sys/param.h>

#define SLEEP_MIN_US 1000
#define SWITCH_WAIT_US (200 * 1000)

/* This thread has the core of some ledger, so it must not wait for one. */
static _Thread_local bool has_core;

/* ---- one event ---- */

/* Steps the core; an error is of the store, and there is nobody but the log to tell. */
static void step(struct ledger *ledger, struct consensus_event *event, struct consensus_update *update)
{
    struct err err = {0};
    /* The step after a request to write reports its result, so the core never reads a store that is ahead. */
    bool reports = event->type == CONSENSUS_PERSISTED || event->type == CONSENSUS_PERSIST_FAILED;
    assert(has_core);
    assert(reports == consensus_is_persisting(ledger->core));
    if (ledger->only_member)
        ledger_clock_follow(ledger, consensus_head(ledger->core)->time_us);
    event->now_us = ledger_wall_us(ledger);
    event->steady_us = clock_mono_us();
    event->resumed_us = ledger->only_member ? 0 : ledger_resumed_us(ledger);
    event->majority = atomic_load(&ledger->majority);
    if (consensus_step(ledger->core, event, update, &err) < 0)
        log_error("ledger", "%s", err.message);
    ledger_clock_stepped(ledger);
    ledger->core_wake_us = update->wake_us;
}

static void publish_policy(struct ledger *ledger)
{
    struct rbac_policy *policy = consensus_policy(ledger->core);
    if (policy == ledger->policy)
        return;
    rbac_policy_retain(policy);
    pthread_mutex_lock(&ledger->lock);
    struct rbac_policy *old = ledger->policy;
    ledger->policy = policy;
    pthread_mutex_unlock(&ledger->lock);
    rbac_policy_release(old);
}

static void end_switch(struct ledger *ledger)
{
    pthread_mutex_lock(&ledger->lock);
    atomic_store(&ledger->switching, false);
    pthread_cond_broadcast(&ledger->switched);
    pthread_mutex_unlock(&ledger->lock);
}

/* For ledger_state; the lock is held. */
static void publish_chain(struct ledger *ledger)
{
    ledger->head = *consensus_head(ledger->core);
    ledger->state.pending = consensus_pending(ledger->core);
    ledger->state.behind = consensus_behind(ledger->core);
    ledger->state.quorum = consensus_quorum(ledger->core);
    atomic_store_explicit(&ledger->outrun_height, consensus_outrun(ledger->core), memory_order_relaxed);
    ledger->state.heard = consensus_has_heard(ledger->core);
    ledger->state.switching = consensus_is_switching(ledger->core);
}

/* What others look at, before they are called. */
static void publish(struct ledger *ledger)
{
    if (memcmp(ledger->head.hash, consensus_head(ledger->core)->hash, HASH_SIZE) != 0) {
        pthread_mutex_lock(&ledger->lock);
        publish_chain(ledger);
        pthread_mutex_unlock(&ledger->lock);
    }
    if (atomic_load_explicit(&ledger->switching, memory_order_relaxed) &&
        !consensus_is_switching(ledger->core))
        end_switch(ledger);
    publish_policy(ledger);
    uint64_t final_height = consensus_final_height(ledger->core);
    if (final_height != atomic_load_explicit(&ledger->final_height, memory_order_relaxed))
        ledger_write_final(ledger, final_height);
    ledger->members_changed |= ledger_contact_publish(ledger);
    uint32_t returning = atomic_load(&ledger->majority) ? consensus_returning_voters(ledger->core) : 0;
    if (ledger->members_changed || returning != ledger->returning_voters) {
        ledger->members_changed = false;
        ledger->returning_voters = returning;
        ledger_members_refresh(ledger);
        ledger_emit(ledger, LEDGER_EVENT_MEMBERS);
    }
    read_barriers_follow_head(ledger);
}

static void send_all(struct ledger *ledger, const struct consensus_update *update)
{
    if (!update->send_count && !update->blame_count)
        return;
    pthread_rwlock_rdlock(&ledger->ops_lock);
    const struct ledger_peer_ops *ops = ledger->ops;
    for (size_t i = 0; ops && i < update->send_count; i++)
        ops->send(ops->arg, update->sends[i].to, update->sends[i].bytes, update->sends[i].len);
    for (size_t i = 0; ops && ops->blame && i < update->blame_count; i++)
        ops->blame(ops->arg, update->blames[i].peer, update->blames[i].proof, update->blames[i].reason);
    pthread_rwlock_unlock(&ledger->ops_lock);
}

/* What an update asks for but its messages. False: nothing had to be written, so nothing follows; otherwise
 * *update is the next one. */
static bool write_and_answer(struct ledger *ledger, struct consensus_update *update)
{
    /* What persist names stays valid until it is reported as written; the rest does not. */
    const struct consensus_persist *persist = update->persist;
    bool written = persist && ledger_write(ledger, persist);
    for (size_t i = 0; i < update->answer_count; i++)
        ledger_answer(ledger, &update->answers[i]);
    if (!persist)
        return false;
    struct consensus_event report = {.type = written ? CONSENSUS_PERSISTED : CONSENSUS_PERSIST_FAILED};
    step(ledger, &report, update);
    return true;
}

/* Does what an update asks for, and what follows from that. False: there was nothing to write and nobody to
 * answer. */
static bool carry_out(struct ledger *ledger, struct consensus_update *update)
{
    bool progress = false;
    for (;;) {
        publish(ledger);
        send_all(ledger, update);
        if (update->evaluate)
            vdf_worker_start(ledger->vdf, update->evaluate->seed, update->evaluate->difficulty);
        progress |= update->persist || update->answer_count;
        if (!write_and_answer(ledger, update))
            return progress;
    }
}

static bool handle(struct ledger *ledger, struct consensus_event *event)
{
    struct consensus_update update;
    step(ledger, event, &update);
    return carry_out(ledger, &update);
}

static void tick(struct ledger *ledger, void *arg)
{
    (void)arg;
    handle(ledger, &(struct consensus_event){.type = CONSENSUS_TICK});
}

void ledger_check_clock(struct ledger *ledger)
{
    ledger_call(ledger, tick, NULL);
}

static void submission_begin(struct ledger *ledger, struct work *work)
{
    static const uint8_t none[TX_ID_SIZE];
    work->replay = memcmp(work->tx->original, none, TX_ID_SIZE) != 0;
    memcpy(work->id, work->tx->id, TX_ID_SIZE);
    work->older = ledger->unanswered;
    if (work->older)
        work->older->newer = work;
    ledger->unanswered = work;
    tx_memory_put(ledger->memory, work->tx->id, TX_MEMORY_PENDING, NULL);
}

static void receive_message(struct ledger *ledger, struct work *work, struct consensus_event *event)
{
    bool tells_head = work->message->type == MESSAGE_STATUS || work->message->type == MESSAGE_END;
    if (work->message->type == MESSAGE_LACK)
        ledger_diverged_ask(ledger, work->peer);
    ledger_note_lack(ledger, work->message);
    event->type = CONSENSUS_MESSAGE;
    event->message = work->message;
    if (shortcut_withholds(ledger, work->message))
        message_free(work->message);
    else
        handle(ledger, event);
    free(work->message);
    if (tells_head)
        shortcut_consider(ledger, work->peer);
}

/* The core sees a peer that has diverged as down. Returns whether the work is of such a peer, and freed. */
static bool drop_diverged(struct ledger *ledger, struct work *work)
{
    if (work->type == WORK_PEER_UP || work->type == WORK_PEER_DOWN)
        ledger_diverged_forget(ledger, work->peer);
    if (work->type == WORK_FINAL && ledger_diverged_compare(ledger, work->peer, &work->final))
        work->type = WORK_PEER_DOWN;
    if (work->type != WORK_MESSAGE || !ledger_peer_has_diverged(ledger, work->peer))
        return false;
    message_free(work->message);
    free(work->message);
    free(work);
    return true;
}

static void do_work(struct ledger *ledger, struct work *work)
{
    struct consensus_event event = {.peer = work->peer};
    switch (work->type) {
    case WORK_SUBMIT:
        if (ledger_refuse(ledger, work))
            return;
        submission_begin(ledger, work);
        ledger_contact_stage(ledger, work);
        event.type = CONSENSUS_SUBMIT;
        event.tx = work->tx;
        event.token = work;
        event.more = work->next && work->next->type == WORK_SUBMIT;
        handle(ledger, &event);
        return; /* it lives until it is answered */
    case WORK_PEER_UP:
    case WORK_PEER_DOWN:
        event.type = work->type == WORK_PEER_UP ? CONSENSUS_PEER_UP : CONSENSUS_PEER_DOWN;
        ledger->members_changed = true;
        ledger_stuck_note(ledger, work->peer, false);
        ledger_stuck_say(ledger);
        shortcut_peer_down(ledger, work->peer);
        handle(ledger, &event);
        break;
    case WORK_PEER_INDIRECT:
        event.type = CONSENSUS_PEER_INDIRECT;
        ledger->members_changed = true;
        handle(ledger, &event);
        break;
    case WORK_PEER_STUCK:
    case WORK_PEER_FOLLOWS:
        ledger_stuck_note(ledger, work->peer, work->type == WORK_PEER_STUCK);
        publish(ledger);
        break;
    case WORK_PEER_MERGING:
        ledger->any_busy = true; /* the end of the round finds out */
        break;
    case WORK_METERED:
    case WORK_UNMETERED:
        event.type = work->type == WORK_METERED ? CONSENSUS_METERED : CONSENSUS_UNMETERED;
        handle(ledger, &event);
        read_barriers_follow_voters(ledger);
        shortcut_consider(ledger, work->peer);
        break;
    case WORK_DISTANCE:
        event.type = CONSENSUS_DISTANCE;
        event.round_trip_us = work->round_trip_us;
        handle(ledger, &event);
        break;
    case WORK_ADVICE:
        shortcut_receive_advice(ledger, work->peer, &work->advice);
        buf_free(&work->advice);
        break;
    case WORK_FINAL: /* see drop_diverged */
        break;
    case WORK_MESSAGE:
        receive_message(ledger, work, &event);
        break;
    case WORK_EVALUATED:
        event.type = CONSENSUS_EVALUATED;
        event.proof = work->proof;
        handle(ledger, &event);
        free(work->proof);
        break;
    case WORK_TICK:
        ledger->core_wake_us = 0;
        break;
    case WORK_CALL:
        work->call(ledger, work->arg);
        return; /* the caller's */
    }
    free(work);
}

/* ---- one round ---- */

static bool is_tick_due(struct ledger *ledger)
{
    return consensus_pending(ledger->core) || ledger->core_wake_us <= ledger_clock_us(ledger) ||
           ledger_contact_wake_us(ledger) <= clock_mono_us();
}

/* Makes and commits blocks until the core has nothing pending, or not the turn. */
static void make_blocks(struct ledger *ledger)
{
    bool progress = true;
    while (progress && !atomic_load(&ledger->stalled) && is_tick_due(ledger))
        progress = handle(ledger, &(struct consensus_event){.type = CONSENSUS_TICK});
}

/* When the ledger's thread has to look again, on the monotonic clock. */
static int64_t next_deadline(struct ledger *ledger)
{
    int64_t now = clock_mono_us();
    int64_t deadline = ledger_hold_check(ledger, now, false);
    if (ledger->stalled ||
        ledger->recovering != consensus_is_recovering(ledger->core)) /* for the next round */
        deadline = now;
    read_barriers_follow_head(ledger); /* a reorg may have been published */
    deadline = MIN(deadline, ledger_contact_wake_us(ledger));
    int64_t confirm_us = ledger_confirmations_check(ledger);
    deadline = confirm_us < deadline ? confirm_us : deadline;
    int64_t busy_until = ledger->any_busy ? ledger_members_check_busy(ledger) : INT64_MAX;
    deadline = busy_until < deadline ? busy_until : deadline;
    if (atomic_load(&ledger->final_count) && atomic_load(&ledger->final_deadline_us) <= now)
        ledger_finals_check(ledger, now);
    if (ledger->core_wake_us != INT64_MAX) {
        int64_t wait = ledger->core_wake_us - ledger_clock_us(ledger);
        int64_t at = now + (wait > SLEEP_MIN_US ? wait : SLEEP_MIN_US);
        deadline = at < deadline ? at : deadline;
    }
    return deadline;
}

/* What was submitted at the same time is signed at once. */
static void sign_submitted(struct ledger *ledger, struct work *list)
{
    struct tx *txs[TX_BATCH_MAX];
    size_t count = 0;
    for (struct work *work = list; work; work = work->next) {
        if (work->type == WORK_SUBMIT && !work->tx->batch.count)
            txs[count++] = work->tx;
        if (!count || (work->next && count < TX_BATCH_MAX))
            continue;
        tx_sign_batch(txs, count, ledger->secret_key);
        if (ledger->has_peers) {
            struct tx_batch batch;
            tx_batch_of(&batch, txs[0]);
            known_signed_note(ledger->known_batches, &batch);
        }
        count = 0;
    }
}

/* What holds after each round. */
static void assert_round_ended(const struct ledger *ledger)
{
    const struct hold *hold = &ledger->hold;
    bool holds = hold->fold != NULL;
    assert(!consensus_is_persisting(ledger->core));
    assert(atomic_load(&ledger->final_height) == consensus_final_height(ledger->core));
    assert(ledger->finalized_height == consensus_final_height(ledger->core));
    assert(holds == (ledger_branch(ledger) % 2 == 1));
    assert(!hold->first || (holds && !hold->answers_go));
}

/* All of a detached queue into one block, or as many as it takes. The caller has the core. */
static int64_t run_round(struct ledger *ledger, struct work *list)
{
    int64_t begun_us = clock_mono_us();
    has_core = true;
    sign_submitted(ledger, list);
    while (list) {
        struct work *work = list;
        list = work->next;
        if (!drop_diverged(ledger, work))
            do_work(ledger, work);
    }
    bool recovered = ledger_recovery_end(ledger);
    if (ledger_stall_end(ledger, begun_us) || recovered)
        publish(ledger);
    make_blocks(ledger);
    int64_t deadline_us = next_deadline(ledger);
    assert_round_ended(ledger);
    has_core = false;
    return deadline_us;
}

static struct work *detach_queue(struct ledger *ledger)
{
    struct work *list = ledger->first;
    assert(!*ledger->last && (list || !ledger->queued_bytes));
    ledger->first = NULL;
    ledger->last = &ledger->first;
    ledger->queued_bytes = 0;
    return list;
}

/* After a round, with the lock held. */
static void publish_state(struct ledger *ledger, int64_t deadline_us)
{
    ledger->probe.progress++;
    ledger->deadline_us = deadline_us;
    publish_chain(ledger);
}

/* The earliest time at which something is to be done without an event; the lock is held. */
static int64_t deadline(struct ledger *ledger)
{
    int64_t final = atomic_load(&ledger->final_count) ? atomic_load(&ledger->final_deadline_us) : INT64_MAX;
    return ledger->deadline_us < final ? ledger->deadline_us : final;
}

static bool has_work(void *arg)
{
    struct ledger *ledger = arg;
    return ledger->in_round || ledger->first || deadline(ledger) <= clock_mono_us();
}

static void sleep_until(struct ledger *ledger, int64_t until_us)
{
    ledger->asleep_until_us = until_us;
    if (until_us == INT64_MAX) {
        pthread_cond_wait(&ledger->wake, &ledger->lock);
    } else {
        struct timespec at = {.tv_sec = until_us / 1000000, .tv_nsec = until_us % 1000000 * 1000};
        pthread_cond_clockwait(&ledger->wake, &ledger->lock, CLOCK_MONOTONIC, &at);
    }
    ledger->asleep_until_us = INT64_MIN;
}

static void *ledger_run(void *arg)
{
    struct ledger *ledger = arg;
    pthread_mutex_lock(&ledger->lock);
    ledger->probe = (struct watchdog_probe){
        .name = "the ledger", .lock = &ledger->lock, .has_work = has_work, .arg = ledger};
    watchdog_add(&ledger->probe);
    for (;;) {
        if (ledger->in_round) {
            sleep_until(ledger, INT64_MAX);
            continue;
        }
        int64_t until = deadline(ledger);
        bool work = ledger->first;
        if (!work && ledger->stopping)
            break;
        if (!work && (until == INT64_MAX || until > clock_mono_us())) {
            sleep_until(ledger, until);
            continue;
        }
        ledger->in_round = true;
        do {
            struct work *list = detach_queue(ledger);
            pthread_mutex_unlock(&ledger->lock);
            int64_t next = run_round(ledger, list);
            pthread_mutex_lock(&ledger->lock);
            publish_state(ledger, next);
        } while (ledger->first);
        ledger->in_round = false;
    }
    pthread_mutex_unlock(&ledger->lock);
    watchdog_remove(&ledger->probe);
    return NULL;
}

/* ---- giving ---- */

/* Returns whether the thread has to be woken; the lock is held. */
static bool append(struct ledger *ledger, struct work *work)
{
    ledger->queued_bytes += work->bytes;
    bool wake = !ledger->in_round && !ledger->first;
    *ledger->last = work;
    ledger->last = &work->next;
    return wake;
}

void ledger_enqueue(struct ledger *ledger, struct work *list)
{
    bool wake = false;
    pthread_mutex_lock(&ledger->lock);
    assert(!ledger->stopping || ledger->in_round);
    for (struct work *next; list; list = next) {
        next = list->next;
        list->next = NULL;
        wake |= append(ledger, list);
    }
    pthread_mutex_unlock(&ledger->lock);
    if (wake)
        pthread_cond_signal(&ledger->wake);
}

void ledger_give(struct ledger *ledger, struct work *work)
{
    pthread_mutex_lock(&ledger->lock);
    bool idle = !ledger->in_round && !ledger->first && !ledger->stopping;
    ledger->in_round |= idle;
    pthread_mutex_unlock(&ledger->lock);
    if (!idle) {
        ledger_enqueue(ledger, work);
        return;
    }
    int64_t next = run_round(ledger, work);
    pthread_mutex_lock(&ledger->lock);
    publish_state(ledger, next);
    ledger->in_round = false;
    /* While a round is going on the thread sleeps without a time. */
    bool wake = ledger->first || ledger->stopping || deadline(ledger) < ledger->asleep_until_us;
    pthread_mutex_unlock(&ledger->lock);
    if (wake)
        pthread_cond_signal(&ledger->wake);
}

void ledger_nudge(struct ledger *ledger)
{
    pthread_mutex_lock(&ledger->lock);
    bool wake = !ledger->in_round && deadline(ledger) < ledger->asleep_until_us;
    pthread_mutex_unlock(&ledger->lock);
    if (wake)
        pthread_cond_signal(&ledger->wake);
}

void ledger_wake_core(struct ledger *ledger)
{
    pthread_mutex_lock(&ledger->lock);
    struct work *work = ledger->stopping ? NULL : mem_dup(&(struct work){.type = WORK_TICK}, sizeof(*work));
    bool wake = work && append(ledger, work);
    pthread_mutex_unlock(&ledger->lock);
    if (wake)
        pthread_cond_signal(&ledger->wake);
}

void ledger_await_switch(struct ledger *ledger)
{
    if (!atomic_load_explicit(&ledger->switching, memory_order_relaxed) || has_core)
        return;
    int64_t until = clock_mono_us() + SWITCH_WAIT_US;
    struct timespec at = {.tv_sec = until / 1000000, .tv_nsec = until % 1000000 * 1000};
    int rc = 0;
    pthread_mutex_lock(&ledger->lock);
    while (!rc && atomic_load(&ledger->switching))
        rc = pthread_cond_clockwait(&ledger->switched, &ledger->lock, CLOCK_MONOTONIC, &at);
    pthread_mutex_unlock(&ledger->lock);
}

static void on_evaluated(void *arg, const struct vdf_proof *proof)
{
    struct ledger *ledger = arg;
    struct work *work = mem_zalloc(sizeof(*work));
    static_assert(sizeof(*proof) == REGISTRY_SEED_PROOF_SIZE, "output and proof, as the core reads them");
    work->type = WORK_EVALUATED;
    work->proof = mem_dup(proof, sizeof(*proof));
    pthread_mutex_lock(&ledger->lock);
    bool stopping = ledger->stopping;
    bool wake = !stopping && append(ledger, work);
    pthread_mutex_unlock(&ledger->lock);
    if (wake)
        pthread_cond_signal(&ledger->wake);
    if (stopping) {
        free(work->proof);
        free(work);
    }
}

/* ---- starting and stopping ---- */

static int begin_clock(struct ledger *ledger, struct err *err)
{
    struct blockstore_head head;
    struct registry_validator *members;
    const struct state_store_ops *ops = blockstore_ops();
    int rc = blockstore_head(ledger->store, &head, err);
    if (rc)
        return rc;
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger->store);
    ledger->only_member = registry_load(&members, ops, snapshot) < 2;
    ops->snapshot_end(snapshot);
    free(members);
    if (ledger->only_member)
        ledger_clock_follow(ledger, head.header.time_us);
    return 0;
}

int ledger_core_start(struct ledger *ledger, struct err *err)
{
    struct block_header genesis;
    buf_auto struct buf record = BUF_INIT, staged = BUF_INIT;
    int rc = blockstore_header_at(ledger->store, 0, &genesis, err);
    if (!rc)
        rc = blockstore_get_staged(ledger->store, &record, &staged, err);
    if (rc == ERR_NOT_FOUND)
        rc = 0;
    if (rc < 0)
        return rc;
    rc = begin_clock(ledger, err);
    if (rc < 0)
        return rc;
    struct consensus_options options = {
        .genesis = &genesis,
        .store_ops = blockstore_ops(),
        .chain_ops = ledger_chain_ops(),
        .store = ledger->store,
        .record = record.len ? record.data : NULL,
        .record_len = record.len,
        .staged = staged,
        .settings = CONSENSUS_SETTINGS_DEFAULT,
        .now_us = ledger_wall_us(ledger),
    };
    memcpy(options.secret_key, ledger->secret_key, sizeof(options.secret_key));
    rc = consensus_new(&ledger->core, &options, err);
    explicit_bzero(options.secret_key, sizeof(options.secret_key));
    if (rc < 0)
        return rc;
    ledger_recovery_begin(ledger);
    ledger->vdf = vdf_worker_new(on_evaluated, ledger);
    ledger->core_wake_us = 0; /* the thread begins with a tick */
    ledger_write_init(ledger);
    ledger_members_refresh(ledger);
    publish(ledger);
    publish_state(ledger, clock_mono_us());
    rc = thread_start(&ledger->thread, THREAD("ledger"), ledger_run, ledger, err);
    ledger->thread_started = !rc;
    return rc;
}

void ledger_core_stop(struct ledger *ledger)
{
    if (ledger->thread_started) {
        pthread_mutex_lock(&ledger->lock);
        ledger->stopping = true;
        pthread_mutex_unlock(&ledger->lock);
        pthread_cond_signal(&ledger->wake);
        pthread_join(ledger->thread, NULL);
        ledger_hold_check(ledger, clock_mono_us(), true);
    }
    vdf_worker_free(ledger->vdf);
    assert(!ledger->first);
    /* They may be included yet, by another node: that is for whoever asks to find out. */
    while (ledger->unanswered)
        ledger_answer_stopping(ledger, ledger->unanswered);
    ledger_finals_end(ledger);
    ledger_confirmations_end(ledger);
    if (!ledger->core)
        return;
    ledger_leave_behind(ledger);
    consensus_free(ledger->core);
    ledger->core = NULL;
}
