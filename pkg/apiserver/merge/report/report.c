/*
 * See report.h. The journal holds what the report needs and replay destroys; it stays on disk until the
 * report is written (docs/internals/replay.md).
 */
#include "merge/report/report_internal.h"

#include "base/file.h"
#include "base/hex.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "blockstore/blockstore.h"
#include "context/node_events.h"
#include "context/partition.h"
#include "context/partition_config.h"
#include "merge/survey.h"
#include "reconcile/reconciler.h"
#include "validator/registry.h"

#include <unistd.h>

#define JOURNAL_FILE "merge.json"
#define LOOK_US INT64_C(250000)
#define SETTLE_US INT64_C(1000000)       /* the other members reconnect one by one */
#define REPLAY_MAX_US INT64_C(600000000) /* then what is known is reported */
#define RETRY_MAX_US INT64_C(60000000)
#define REFUSALS_MAX 3  /* of a report that is invalid or forbidden */
#define FAILURES_MAX 60 /* for other reasons, such as races with other nodes: about an hour */
#define WITNESS_LOOK_US INT64_C(1000000)
#define WITNESS_WAIT_US (2 * REPORT_SAME_MERGE_US) /* for another side's report */

struct api_merges {
    struct api_server *server;
    struct reconciler *reconciler;
    char *path;

    pthread_mutex_t lock; /* held while the core is waited for, so that observations keep their order */
    struct contact contact;
    json_t *journal;          /* NULL: none. It outlives its report for a while, for a further switch. */
    uint64_t changes;         /* of the journal */
    uint64_t written;         /* how many of them are reported */
    bool claims;              /* this side is the majority without a quorum, … */
    int64_t claimed_until_us; /* … and when it last was */

    /* The thread's own. */
    int64_t retry_us;
    unsigned failures;           /* to write the report, while the API took writes */
    int64_t examined_us;         /* absences that ended before were examined for a partition */
    int64_t witness_reported_us; /* contact.witness_until_us */
};

/* With the lock. Returns the time. */
static int64_t observe(struct api_merges *m)
{
    struct ledger *ledger = m->server->ledger;
    struct partition_view view;
    mem_auto struct ledger_validator *members = mem_alloc(REGISTRY_MAX * sizeof(*members));
    size_t count = ledger_validators(ledger, members, REGISTRY_MAX);
    int64_t now_us = ledger_clock_us(ledger);
    api_partition_view(m->server, NULL, &view);
    contact_observe(&m->contact, members, count < REGISTRY_MAX ? count : REGISTRY_MAX, view.by_witness,
                    now_us);
    bool claims = view.majority && !view.quorum;
    if (claims || m->claims)
        m->claimed_until_us = now_us;
    m->claims = claims;
    return now_us;
}

void merges_observe(struct api_server *server)
{
    pthread_mutex_lock(&server->merges->lock);
    observe(server->merges);
    pthread_mutex_unlock(&server->merges->lock);
}

/* ---- the journal ---- */

static void save(struct api_merges *m)
{
    struct err err;
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, m->journal);
    if (file_replace_durably(m->path, text.data, text.len, &err))
        log_warn("replay", "the merge report will not survive a restart: %s", err.message);
}

static json_t *chain_of(const struct api_merges *m)
{
    char id[2 * TX_ID_SIZE + 1];
    hex_encode(id, ledger_chain_id(m->server->ledger), TX_ID_SIZE);
    return json_string(id);
}

/* NULL: there is none, or it is from before a restore. */
static json_t *load(const struct api_merges *m)
{
    json_auto_t *chain = chain_of(m);
    struct err err;
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *journal =
        file_read(&text, m->path, &err) ? NULL : json_parse(buf_str(&text), text.len, &err);
    return json_equal(json_at(journal, "chain"), chain) ? json_incref(journal) : NULL;
}

static void lower(json_t *journal, const char *name, int64_t value)
{
    if (value < json_int_or(INT64_MAX, journal, name))
        json_set_int(journal, name, value);
}

/* A further switch of the same merge adds to the journal, and so does a partition that has healed before the
 * report of the last one is written. */
static void note_partition(struct api_merges *m, int64_t first_us, int64_t fork_us, int64_t now_us)
{
    int64_t start_us = contact_lost_at(&m->contact, first_us);
    bool is_new = start_us > json_int_or(0, m->journal, "end");
    if (is_new && m->written == m->changes) {
        json_decref(m->journal);
        m->journal = NULL;
    }
    if (!m->journal) {
        m->journal = json_pack("{so}", "chain", chain_of(m));
        contact_sides(&m->contact, first_us, now_us, json_object_ensure(m->journal, "side"),
                      json_object_ensure(m->journal, "others"));
    }
    if (is_new) /* a member may be connected for a moment before it is observed */
        json_set_int(m->journal, "apartUntil", contact_returned_since(&m->contact, first_us) - SETTLE_US);
    lower(m->journal, "start", start_us);
    lower(m->journal, "fork", fork_us);
    if (is_new || contact_returned_since(&m->contact, json_int_or(0, m->journal, "end")))
        json_set_int(m->journal, "end", now_us);
    if (m->contact.witness_until_us >= start_us)
        json_object_set_new(m->journal, "byWitness", json_true());
    if (m->claimed_until_us >= start_us)
        json_object_set_new(m->journal, "claimed", json_true());
}

static void note_orphan(void *arg, uint64_t number, const struct tx *tx)
{
    struct api_merges *m = arg;
    (void)number;
    report_note_orphan(m->server, m->journal, tx);
}

/* The prevailing side has used the witness since the fork: that proves a partition, however short. */
static bool witness_was_used(struct api_merges *m, const struct merge_orphans *orphans)
{
    struct ledger *ledger = m->server->ledger;
    uint64_t fork_rv = ledger_orphan_fork(ledger, orphans->earliest, orphans->earliest_us);
    json_auto_t *users = partition_config_witness_users(ledger, block_time_of_rv(fork_rv));
    return json_array_size(users) > 0;
}

void merges_note_orphans(struct api_server *server, const struct merge_orphans *orphans)
{
    struct api_merges *m = server->merges;
    struct err err;
    pthread_mutex_lock(&m->lock);
    int64_t now_us = observe(m);
    if (contact_was_partition(&m->contact, orphans->earliest_us, now_us) || witness_was_used(m, orphans)) {
        uint64_t fork_rv = ledger_orphan_fork(server->ledger, orphans->earliest, orphans->earliest_us);
        note_partition(m, orphans->earliest_us, block_time_of_rv(fork_rv), now_us);
        if (replayer_each(server, orphans->after, orphans->until, note_orphan, m, &err))
            json_object_set_new(m->journal, "incomplete", json_true());
        m->changes++;
        save(m);
        reconciler_wake(m->reconciler);
    }
    pthread_mutex_unlock(&m->lock);
}

void merges_note_release_lost(struct api_server *server, const uint8_t id[TX_ID_SIZE])
{
    struct api_merges *m = server->merges;
    char text[2 * TX_ID_SIZE + 1];
    hex_encode(text, id, TX_ID_SIZE);
    pthread_mutex_lock(&m->lock);
    json_object_set_new(json_at(m->journal, "steps", text), "releaseLost", json_true());
    pthread_mutex_unlock(&m->lock);
}

/* ---- the thread: each returns when to look again ---- */

/* False: there is none, or this node may yet get an earlier one. */
static bool first_block_since(struct ledger *ledger, int64_t time_us, struct block_header *out)
{
    struct blockstore *store = ledger_store(ledger);
    int64_t horizon_us = blockstore_horizon_us(store);
    struct ledger_state state;
    struct err err;
    uint64_t height;
    ledger_state(ledger, &state);
    return state.heard && !state.behind && !state.switching &&
           !blockstore_height_at_time(store, time_us > horizon_us ? time_us : horizon_us, &height, &err) &&
           !blockstore_header_at(store, height, out, &err);
}

/* With the lock. A side that wrote nothing has no orphans. What tells it a partition from a member's restart
 * is that the chain goes on with a block that the member made while it was out of reach. */
static int64_t note_silent_side(struct api_merges *m, int64_t now_us)
{
    struct block_header first;
    int64_t after_us = now_us - REPORT_SAME_MERGE_US;
    after_us = m->examined_us > after_us && m->examined_us <= now_us ? m->examined_us : after_us;
    int64_t lost_us = contact_long_absence(&m->contact, after_us);
    if (!lost_us)
        return RECONCILE_NEVER;
    if (!first_block_since(m->server->ledger, lost_us, &first))
        return SETTLE_US;
    int64_t end_us = contact_was_apart(&m->contact, first.producer, first.time_us, after_us);
    m->examined_us = now_us;
    if (!end_us || json_int_or(0, m->journal, "end") >= lost_us)
        return RECONCILE_NEVER;
    note_partition(m, first.time_us, lost_us, end_us);
    m->changes++;
    save(m);
    return LOOK_US;
}

/* What a pass works with, outside of the lock. */
struct task {
    json_t *journal, *names;
    uint64_t changes;
    char *self;
};

static bool replay_is_over(const struct api_merges *m, int64_t now_us)
{
    struct ledger *ledger = m->server->ledger;
    int64_t age_us = llabs(now_us - json_int_or(0, m->journal, "end"));
    return age_us >= SETTLE_US && ledger_switches(ledger) &&
           (!blockstore_orphan_count(ledger_store(ledger)) || age_us >= REPLAY_MAX_US);
}

/* With the lock. Members that are down took no part. */
static struct task task_begin(struct api_merges *m)
{
    json_t *reached = json_object_ensure(m->journal, "reached"), *name;
    const char *key;
    json_object_foreach(m->contact.names, key, name)
    {
        if (contact_reaches(&m->contact, json_string_value(name)))
            json_object_set_new(reached, json_string_value(name), json_true());
    }
    return (struct task){json_deep_copy(m->journal), json_deep_copy(m->contact.names), m->changes,
                         mem_strdup(m->contact.self)};
}

static int write_report(struct api_merges *m, const struct task *task, struct err *err)
{
    json_auto_t *report =
        report_of_journal(m->server, task->journal, task->names, reconciler_stopping(m->reconciler));
    const char *name;
    json_t *earlier;
    if (!report)
        return err_set(err, ERR_UNAVAILABLE, "the node is stopping");
    /* The chain also knows of nodes that have restarted since. */
    json_t *witnessed =
        partition_config_witness_users(m->server->ledger, json_int_or(0, task->journal, "fork"));
    if (json_bool_at(task->journal, "byWitness"))
        json_array_append_new(witnessed, json_string(task->self));
    json_object_set_new(report, "reachedWitness", witnessed);
    if (json_bool_at(task->journal, "claimed") && json_array_size(json_at(report, "writes")))
        json_object_set_new(report, "majorityLost", json_true());
    int rc = 0;
    /* The other side may have given their names to reports of its own. */
    json_object_foreach(json_at(task->journal, "reports"), name, earlier) rc =
        rc ?: report_store(m->server, earlier, "", true, err);
    if (rc || report_side_prevailed(m->server, task->journal, task->names))
        return rc;
    return report_store(m->server, report, task->self, true, err);
}

static bool gives_up(struct api_merges *m, int rc)
{
    bool refused = rc == ERR_FORBIDDEN || rc == ERR_INVALID || rc == ERR_BAD_REQUEST || rc == ERR_TOO_LARGE;
    return !orphan_is_temporary(rc) && ++m->failures >= (refused ? REFUSALS_MAX : FAILURES_MAX);
}

static int64_t report_journal(struct api_merges *m, struct task task)
{
    struct err err = {0};
    int rc = write_report(m, &task, &err);
    if (rc && gives_up(m, rc)) {
        log_error("replay", "a partition was merged, but its report cannot be written: %s", err.message);
        rc = 0;
    }
    if (!rc)
        m->failures = 0;
    pthread_mutex_lock(&m->lock);
    if (!rc)
        m->written = task.changes;
    if (m->written == m->changes)
        unlink(m->path);
    pthread_mutex_unlock(&m->lock);
    json_decref(task.journal);
    json_decref(task.names);
    free(task.self);
    if (rc && rc != ERR_EXISTS && rc != ERR_CONFLICT && !*reconciler_stopping(m->reconciler))
        log_warn("replay", "the merge report is written later: %s", err.message);
    m->retry_us = rc ? worker_backoff(m->retry_us, LOOK_US, RETRY_MAX_US) : 0;
    return rc ? m->retry_us : LOOK_US;
}

/* A node of the prevailing side has no orphans, but it alone knows whether it reached the witness. */
static int64_t report_witness(struct api_merges *m)
{
    struct err err;
    pthread_mutex_lock(&m->lock);
    const struct contact *c = &m->contact;
    int64_t until_us = c->witness_until_us;
    bool due = !c->by_witness && until_us != m->witness_reported_us &&
               llabs(ledger_clock_us(m->server->ledger) - until_us) < WITNESS_WAIT_US;
    json_auto_t *report = due ? report_new(c->witness_from_us, until_us) : NULL;
    if (due)
        json_object_set_new(report, "reachedWitness", json_pack("[s]", c->self));
    pthread_mutex_unlock(&m->lock);
    if (due && report_store(m->server, report, "", false, &err))
        return WITNESS_LOOK_US;
    if (due)
        m->witness_reported_us = until_us;
    return RECONCILE_NEVER;
}

/* With the lock. */
static int64_t expire_journal(struct api_merges *m, int64_t now_us)
{
    int64_t age_us = llabs(now_us - json_int_or(0, m->journal, "end"));
    if (age_us < REPORT_SAME_MERGE_US)
        return REPORT_SAME_MERGE_US - age_us;
    json_decref(m->journal);
    m->journal = NULL;
    return RECONCILE_NEVER;
}

static int64_t run_pass(void *arg)
{
    struct api_merges *m = arg;
    struct task task = {0};
    int64_t again_us = LOOK_US;
    pthread_mutex_lock(&m->lock);
    int64_t now_us = observe(m), silent_us = note_silent_side(m, now_us);
    if (m->written == m->changes)
        again_us = expire_journal(m, now_us);
    else if (replay_is_over(m, now_us))
        task = task_begin(m);
    pthread_mutex_unlock(&m->lock);
    if (task.journal)
        again_us = report_journal(m, task);
    int64_t witness_us = report_witness(m);
    again_us = silent_us < again_us ? silent_us : again_us;
    return witness_us < again_us ? witness_us : again_us;
}

static void on_event(void *arg, enum ledger_event event)
{
    if (event == LEDGER_EVENT_MEMBERS)
        reconciler_wake(((struct api_merges *)arg)->reconciler);
}

void merges_start(struct api_server *server)
{
    struct api_merges *m = mem_zalloc(sizeof(*m));
    m->server = server;
    m->path = mem_printf("%s/" JOURNAL_FILE, server->data_dir);
    m->journal = load(m);
    m->changes = m->journal != NULL;
    pthread_mutex_init(&m->lock, NULL);
    contact_init(&m->contact, ledger_clock_us(server->ledger));
    m->reconciler = reconciler_new(&(struct reconciler_options){"merge-reports", .arg = m, .pass = run_pass});
    server->merges = m;
    api_events_add(server, on_event, m);
    merges_observe(server);
    reconciler_wake(m->reconciler);
}

void merges_stop(struct api_server *server)
{
    struct api_merges *m = server->merges;
    if (!m)
        return;
    api_events_remove(server, on_event, m);
    reconciler_free(m->reconciler);
    contact_free(&m->contact);
    json_decref(m->journal);
    pthread_mutex_destroy(&m->lock);
    free(m->path);
    free(m);
    server->merges = NULL;
}
