/* See renewals.h. */
#include "request/renewals.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/worker.h"
#include "context/consistency.h"
#include "chain/block.h"
#include "chain/wire.h"
#include "ledger/versions.h"
#include "object/registry.h"
#include "renewal/round.h"
#include "request/verbs.h"
#include "validator/registry.h"
#include "watch/watch.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#define RENEWALS_LEVEL 3  /* earlier programs would write over renewals */
#define EXCLUSION_LEVEL 8 /* earlier programs would be sure of a version that excludes them */
#define WRITE_AGAIN_US (3 * 1000 * 1000LL) /* after a write that has not come into the chain */
#define RESPITE_US (10 * 1000 * 1000LL)    /* renewals are written after one has waited in vain */
#define START_WAIT_S 3
#define STOP_WAIT_S 1

_Static_assert(RENEWAL_MEMBERS_MAX >= REGISTRY_MAX, "a round has room for all");

#define MARK_FORMAT "%08" PRIx32 ","
#define MARK_LEN 9
_Static_assert(LEDGER_ABSENT_MAX *MARK_LEN < TX_TERM_VALUE_MAX, "a term has room for all marks");

struct submission {
    struct submission *next;
    struct renewal_round round;
    char without[TX_TERM_VALUE_MAX];
    enum renewal_step step;
    struct tx *tx;
    ledger_done_fn done;
    void *arg;
};

struct api_renewals {
    struct api_server *server;
    const struct schema_kind *kind;
    struct api_renewed shared;
    pthread_cond_t changed; /* the entries of the table */
    struct worker worker;
    bool running, stopping;
    struct renewals_link link;
    uint64_t branch;
    uint8_t (*members)[TX_KEY_SIZE]; /* NULL: still to be read */
    size_t member_count;
    uint32_t least_level;    /* of their programs, as they say */
    uint64_t absent_changes; /* of struct ledger_reach, at the last look */
    struct submission *submissions;
    int64_t respite_until_us;
    uint64_t told_rv; /* the newest renewal that watches were woken for */
};

/* ---- how things stand; the lock is held ---- */

static void read_members(struct api_renewals *r)
{
    const struct state_store_ops *ops = ledger_store_ops(r->server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(r->server->ledger));
    struct registry_validator *list = NULL;
    r->member_count = registry_load(&list, ops, snapshot);
    ops->snapshot_end(snapshot);
    r->members = mem_calloc(r->member_count + 1, sizeof(*r->members));
    r->least_level = PROGRAM_LEVEL;
    for (size_t i = 0; i < r->member_count; i++) {
        memcpy(r->members[i], list[i].key, TX_KEY_SIZE);
        r->least_level = MIN(r->least_level, list[i].program.level);
    }
    free(list);
}

/* Answers are counted by their members' places, so no round outlives the list. */
static void forget_members(struct api_renewals *r)
{
    free(r->members);
    r->members = NULL;
    for (struct submission *s = r->submissions; s; s = s->next)
        s->round.refused = true;
}

static bool find_member(struct api_renewals *r, const uint8_t *key, size_t *place)
{
    if (!r->members)
        read_members(r);
    for (*place = 0; *place < r->member_count; ++*place)
        if (!memcmp(r->members[*place], key, TX_KEY_SIZE))
            return true;
    return false;
}

/* Until the upgrade is finished, any node may get a program that shows only what is written. */
static bool may_go_back(const struct api_renewals *r)
{
    return ledger_level(r->server->ledger) < RENEWALS_LEVEL;
}

static void mark_absent(char without[TX_TERM_VALUE_MAX], const struct ledger_reach *reach)
{
    *without = '\0';
    for (size_t i = 0; i < reach->absent_count; i++)
        snprintf(without + i * MARK_LEN, MARK_LEN + 1, MARK_FORMAT, reach->absent[i]);
}

/* Before a renewal is accepted. */
static struct ledger_reach follow_absences(struct api_renewals *r)
{
    const struct ledger_reach reach = ledger_reach(r->server->ledger);
    if (reach.absent_changes != r->absent_changes)
        renewal_close_excluding(&r->shared.table);
    r->absent_changes = reach.absent_changes;
    return reach;
}

/* Members whose keys begin alike are excluded together. */
static bool is_excluded(const char *without, const uint8_t key[TX_KEY_SIZE])
{
    char mark[MARK_LEN + 1];
    return *without && snprintf(mark, sizeof(mark), MARK_FORMAT, wire_load_u32(key)) && strstr(without, mark);
}

static struct renewal_members members_now(struct api_renewals *r, const char *without)
{
    struct renewal_members members = {0};
    uint32_t level = *without ? EXCLUSION_LEVEL : RENEWALS_LEVEL;
    members.complete = find_member(r, ledger_node_public(r->server->ledger), &members.place);
    members.complete &= r->least_level >= level || ledger_level(r->server->ledger) >= level;
    members.count = r->member_count;
    for (size_t i = 0; members.complete && i < members.count; i++) {
        members.excluded[i] = is_excluded(without, r->members[i]);
        members.complete =
            i == members.place
                ? !members.excluded[i]
                : members.excluded[i] || (r->link.reaches && r->link.reaches(r->link.arg, r->members[i]));
    }
    return members;
}

static bool is_switching(const struct api_renewals *r)
{
    return ledger_branch(r->server->ledger) != r->branch;
}

static struct renewal_moment clocks_now(const struct api_renewals *r)
{
    return (struct renewal_moment){.chain_us = ledger_clock_us(r->server->ledger),
                                   .mono_us = clock_mono_us()};
}

/* Read under the lock: who has seen a later block and then looks at the table finds the gap before it whole.
 */
static struct renewal_moment moment_now(const struct api_renewals *r)
{
    struct ledger *ledger = r->server->ledger;
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    uint64_t stored = ops->snapshot_rv(snapshot);
    ops->snapshot_end(snapshot);
    struct renewal_moment now = clocks_now(r);
    now.stored = is_switching(r) ? 0 : stored;
    return now;
}

/* Whatever the clock does, what this node writes from now on comes after the renewals that it shows. */
static void note_renewals(const struct api_renewals *r)
{
    ledger_note_shown(r->server->ledger, r->shared.table.newest);
}

static void send_note(const struct api_renewals *r, const uint8_t *key, const struct renewal_note *note)
{
    uint8_t bytes[RENEWAL_NOTE_SIZE];
    renewal_note_encode(bytes, note);
    if (r->link.send)
        r->link.send(r->link.arg, key, bytes, sizeof(bytes));
}

/* ---- the thread ---- */

/* Takes out the rounds that have ended, and lowers *due_us for the others. The lock is held. */
static struct submission *step_rounds(struct api_renewals *r, int64_t *due_us)
{
    if (!r->submissions)
        return NULL;
    struct submission *ended = NULL;
    follow_absences(r);
    struct renewal_moment now = moment_now(r);
    for (struct submission **at = &r->submissions, *s; (s = *at);) {
        const struct renewal_members members = members_now(r, s->without);
        s->step = renewal_round_step(&s->round, &r->shared.table, &members, &now);
        note_renewals(r);
        if (s->step == RENEWAL_SEND) {
            send_note(r, NULL, &s->round.note);
        } else if (s->step == RENEWAL_WAIT) {
            *due_us = s->round.due_us < *due_us ? s->round.due_us : *due_us;
            at = &s->next;
        } else {
            *at = s->next;
            s->next = ended;
            ended = s;
        }
        if (s->step == RENEWAL_SILENT)
            r->respite_until_us = now.mono_us + RESPITE_US;
    }
    return ended;
}

static void finish(struct api_renewals *r, struct submission *s)
{
    if (s->step == RENEWAL_DONE) {
        tx_free(s->tx);
        s->done(s->arg, &(struct ledger_result){.rv = s->round.note.renewal.rv});
    } else {
        ledger_submit(r->server->ledger, s->tx, s->done, s->arg);
    }
    free(s);
}

/* Appends the key of an object that is to be written now, if any, and lowers *due_us. The lock is held. */
static void take_due(struct api_renewals *r, struct buf *key, int64_t *due_us)
{
    int64_t now_us = clock_mono_us();
    for (size_t i = 0; i < r->shared.table.count; i++) {
        struct renewal_entry *entry = &r->shared.table.entries[i];
        if (entry->due_us <= now_us && !key->len) {
            key_encode(
                key, &(struct resource_key){r->kind->group, r->kind->plural, entry->namespace, entry->name});
            entry->due_us = now_us + WRITE_AGAIN_US;
        }
        *due_us = entry->due_us < *due_us ? entry->due_us : *due_us;
    }
}

static void on_written(void *arg, const struct ledger_result *result)
{
    (void)arg, (void)result; /* its block tells, or that of a node that came first */
}

static int64_t pass(void *arg)
{
    struct api_renewals *r = arg;
    int64_t due_us = WORKER_NEVER;
    buf_auto struct buf key = BUF_INIT;
    pthread_mutex_lock(&r->shared.lock);
    struct submission *ended = step_rounds(r, &due_us);
    take_due(r, &key, &due_us);
    bool news = r->told_rv != r->shared.table.newest;
    r->told_rv = r->shared.table.newest;
    pthread_mutex_unlock(&r->shared.lock);
    if (news)
        dispatcher_wake_kind(r->server, r->kind);
    for (struct submission *next; ended; ended = next) {
        next = ended->next;
        finish(r, ended);
    }
    struct tx *tx = key.len ? commit_again(r->server, &key) : NULL;
    if (tx)
        ledger_submit(r->server->ledger, tx, on_written, NULL);
    return due_us == WORKER_NEVER ? WORKER_NEVER : due_us - clock_mono_us();
}

/* The lock is held. */
static void wake(struct api_renewals *r)
{
    if (r->running) {
        worker_wake(&r->worker);
    } else if (!r->stopping) {
        r->running = true;
        worker_init(&r->worker, pass, r);
        worker_start(&r->worker, "renewals");
    }
}

/* The lock is held. */
static void write_all(struct api_renewals *r)
{
    for (size_t i = 0; i < r->shared.table.count; i++)
        r->shared.table.entries[i].due_us = 0;
    if (r->shared.table.count)
        wake(r);
}

/* ---- the chain ---- */

static bool is_ours(const struct api_renewals *r, const struct resource_key *key)
{
    return !strcmp(key->resource, r->kind->plural) && !strcmp(key->group, r->kind->group);
}

/* The lock is held. */
static void outdate(struct api_renewals *r, const struct state_object *object, uint64_t seen)
{
    struct renewal_moment now = clocks_now(r);
    renewal_outdate(&r->shared.table, object->key.namespace, object->key.name, object->rv, seen, &now);
    wake(r);
}

/* The lock is held. */
static void open_version(struct api_renewals *r, const struct state_object *object, bool fresh)
{
    const uint8_t *self = ledger_node_public(r->server->ledger);
    const char *without = state_term(object, RENEWED_WITHOUT_TERM);
    const struct ledger_reach reach = follow_absences(r);
    char absent[TX_TERM_VALUE_MAX];
    size_t place;
    bool witnessed = fresh && find_member(r, self, &place) && !is_excluded(without, self);
    renewal_open(&r->shared.table, object->key.namespace, object->key.name, object->rv, witnessed,
                 clock_mono_us());
    struct renewal_entry *entry = &r->shared.table.entries[r->shared.table.count - 1];
    entry->excludes = *without;
    mark_absent(absent, &reach);
    if (witnessed && *without && strcmp(without, absent) != 0)
        entry->state = RENEWAL_CLOSED;
}

/* fresh: it comes with its own block. A node that is no member yet was not asked about what it catches up
 * with. The lock is held. */
static void note_version(struct api_renewals *r, const struct state_object *object, bool deleted, bool fresh)
{
    const struct resource_key *key = &object->key;
    if (!is_ours(r, key))
        return;
    uint64_t seen = renewal_replace(&r->shared.table, key->namespace, key->name);
    pthread_cond_broadcast(&r->changed);
    if (!deleted && object->rv <= seen) { /* the ledger keeps only its own versions from running back */
        outdate(r, object, seen);
        return;
    }
    if (deleted || !state_has_term(object, RENEWED_TERM, RENEWED_TERM_VALUE))
        return;
    open_version(r, object, fresh);
    wake(r);
}

static void on_block(void *arg, uint64_t height, uint64_t head_rv, const struct state_change *changes,
                     size_t count)
{
    struct api_renewals *r = arg;
    (void)height;
    pthread_mutex_lock(&r->shared.lock);
    bool switched = is_switching(r);
    if (switched) {
        r->branch = ledger_branch(r->server->ledger);
        forget_members(r);
    }
    renewal_advance(&r->shared.table, head_rv);
    for (size_t i = 0; i < count; i++) {
        if (r->members && registry_is_key(&changes[i].object.key))
            forget_members(r);
        note_version(r, &changes[i].object, changes[i].type == STATE_DELETED, !switched);
    }
    if (!r->members && r->shared.table.count && may_go_back(r)) {
        read_members(r);
        if (r->least_level < RENEWALS_LEVEL)
            write_all(r);
    }
    pthread_mutex_unlock(&r->shared.lock);
}

/* What is open now may have been renewed until the process before ended. The lock is held. */
static void read_open(struct api_renewals *r)
{
    const struct state_store_ops *ops = ledger_store_ops(r->server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(r->server->ledger));
    struct state_iter *iter = ops->iter_index(snapshot, RENEWED_TERM, RENEWED_TERM_VALUE);
    uint64_t gap_end = ops->snapshot_rv(snapshot) + block_rv(RENEWAL_GAP_US, 0);
    for (struct state_object object; ops->iter_next(iter, &object);) {
        if (!is_ours(r, &object.key))
            continue;
        renewal_replace(&r->shared.table, object.key.namespace, object.key.name);
        ledger_note_shown(r->server->ledger, gap_end);
        outdate(r, &object, gap_end);
    }
    ops->iter_end(iter);
    ops->snapshot_end(snapshot);
}

/* ---- start and end ---- */

void renewals_start(struct api_server *server)
{
    struct api_renewals *r = mem_zalloc(sizeof(*r));
    r->server = server;
    r->kind = registry_by_resource("coordination.k8s.io", "v1", "leases");
    r->branch = ledger_branch(server->ledger) & ~1ull;
    pthread_mutex_init(&r->shared.lock, NULL);
    pthread_cond_init(&r->changed, NULL);
    server->renewals = r;
    server->renewed = &r->shared;
    ledger_subscribe(server->ledger, on_block, r);
}

void renewals_recover(struct api_server *server)
{
    struct api_renewals *r = server->renewals;
    pthread_mutex_lock(&r->shared.lock);
    read_open(r);
    pthread_mutex_unlock(&r->shared.lock);
}

/* Until no entry is left that is waited for, or the time is over. The lock is held. */
static void await_none(struct api_renewals *r, bool (*is_awaited)(const struct renewal_entry *), int seconds)
{
    struct timespec until;
    clock_gettime(CLOCK_MONOTONIC, &until);
    until.tv_sec += seconds;
    for (size_t i = 0; i < r->shared.table.count;) {
        if (!is_awaited(&r->shared.table.entries[i]))
            i++;
        else if (pthread_cond_clockwait(&r->changed, &r->shared.lock, CLOCK_MONOTONIC, &until))
            return;
        else
            i = 0;
    }
}

static bool is_unsure(const struct renewal_entry *entry)
{
    return entry->state == RENEWAL_UNSURE;
}

static bool was_renewed(const struct renewal_entry *entry)
{
    return entry->shown.rv != entry->shown.base;
}

void renewals_await_sure(struct api_server *server)
{
    struct api_renewals *r = server->renewals;
    if (consistency_is_in_doubt(server)) /* nothing can be written yet, and requests wait anyway */
        return;
    pthread_mutex_lock(&r->shared.lock);
    await_none(r, is_unsure, START_WAIT_S);
    pthread_mutex_unlock(&r->shared.lock);
}

void renewals_stop(struct api_server *server)
{
    struct api_renewals *r = server->renewals;
    if (!r)
        return;
    pthread_mutex_lock(&r->shared.lock);
    if (may_go_back(r)) {
        write_all(r);
        await_none(r, was_renewed, STOP_WAIT_S);
    }
    bool ran = r->running;
    r->running = false;
    r->stopping = true;
    pthread_mutex_unlock(&r->shared.lock);
    if (ran) {
        worker_stop(&r->worker);
        worker_free(&r->worker);
    }
}

void renewals_free(struct api_server *server)
{
    struct api_renewals *r = server->renewals;
    if (!r)
        return;
    renewal_table_free(&r->shared.table);
    pthread_mutex_destroy(&r->shared.lock);
    pthread_cond_destroy(&r->changed);
    free(r->members);
    free(r);
    server->renewals = NULL;
    server->renewed = NULL;
}

/* ---- other nodes ---- */

void renewals_attach(struct api_server *server, const struct renewals_link *link)
{
    struct api_renewals *r = server->renewals;
    pthread_mutex_lock(&r->shared.lock);
    r->link = link ? *link : (struct renewals_link){0};
    pthread_mutex_unlock(&r->shared.lock);
}

void renewals_hear(struct api_server *server, const uint8_t key[TX_KEY_SIZE], const void *bytes, size_t len)
{
    struct api_renewals *r = server->renewals;
    struct renewal_note note;
    size_t place;
    if (!renewal_note_decode(&note, bytes, len))
        return;
    pthread_mutex_lock(&r->shared.lock);
    if (note.type == RENEWAL_PROPOSE) {
        struct renewal_moment now = moment_now(r);
        follow_absences(r);
        note.type = renewal_consider(&r->shared.table, &note, false, &now);
        note_renewals(r);
        send_note(r, key, &note);
    } else if (find_member(r, key, &place)) {
        for (struct submission *s = r->submissions; s; s = s->next)
            renewal_round_hear(&s->round, place, &note, clock_mono_us());
    }
    wake(r);
    pthread_mutex_unlock(&r->shared.lock);
}

/* ---- writes ---- */

int64_t renewals_missed_us(struct api_server *server)
{
    struct api_renewals *r = server->renewals;
    pthread_mutex_lock(&r->shared.lock);
    int64_t missed_us = r->link.pause_us ? r->link.pause_us(r->link.arg) : 0;
    if (missed_us && members_now(r, "").count < 2)
        missed_us = 0;
    pthread_mutex_unlock(&r->shared.lock);
    return missed_us;
}

bool renewals_may_open(struct api_server *server, uint64_t base, const struct ledger_reach *reach,
                       char without[TX_TERM_VALUE_MAX])
{
    struct api_renewals *r = server->renewals;
    mark_absent(without, reach);
    pthread_mutex_lock(&r->shared.lock);
    bool may = (r->shared.table.count < RENEWAL_OPEN_MAX || renewal_find(&r->shared.table, base)) &&
               clock_mono_us() >= r->respite_until_us && !is_switching(r) && members_now(r, without).complete;
    pthread_mutex_unlock(&r->shared.lock);
    return may;
}

enum renewal_standing renewals_close(struct api_server *server, uint64_t base, uint64_t rv)
{
    struct api_renewals *r = server->renewals;
    pthread_mutex_lock(&r->shared.lock);
    enum renewal_standing standing = renewal_close(&r->shared.table, base, rv, is_switching(r));
    pthread_mutex_unlock(&r->shared.lock);
    return standing;
}

void renewals_submit(struct api_server *server, const struct renewal *wish, const char *without,
                     struct tx *tx, ledger_done_fn done, void *arg)
{
    struct api_renewals *r = server->renewals;
    struct submission s = {.tx = tx, .done = done, .arg = arg};
    snprintf(s.without, sizeof(s.without), "%s", without);
    pthread_mutex_lock(&r->shared.lock);
    bool begun = renewal_round_begin(&s.round, &r->shared.table, wish->base, wish->rv, wish->time_us);
    if (begun) {
        s.next = r->submissions;
        r->submissions = mem_dup(&s, sizeof(s));
        wake(r);
    }
    pthread_mutex_unlock(&r->shared.lock);
    if (begun)
        return;
    if (renewals_close(server, wish->base, wish->rv) == RENEWAL_OVERTAKEN) {
        tx_free(tx);
        done(arg, &(struct ledger_result){.code = ERR_STALE});
    } else {
        ledger_submit(server->ledger, tx, done, arg);
    }
}
