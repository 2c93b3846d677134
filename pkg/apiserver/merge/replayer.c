/* See replayer.h: the thread, when it runs, and when a rolled-back transaction (orphan) is finished. */
#include "merge/replayer_thread.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "context/node_events.h"
#include "ledger/merging.h"
#include "merge/replayer_branch.h"
#include "merge/replayer_draft.h"
#include "merge/replayer_keys.h"
#include "merge/survey.h"

#include <errno.h>
#include <time.h>
#include <unistd.h>

#define LOOK_SOON_US 20000   /* while versions are older than what was seen */
#define LOOK_US 100000       /* while something is put off */
#define LOOK_LATE_US 2000000 /* when the chain does not know this node, or the disk fails */
#define BRANCH_POLL_US 10000
#define BRANCH_STALL_US INT64_C(60000000) /* then the peer that has the rest counts as lost */
#define ALIASES_MAX 4096

bool replayer_stopping(struct api_orphans *o)
{
    pthread_mutex_lock(&o->lock);
    bool stop = o->stopping;
    pthread_mutex_unlock(&o->lock);
    return stop;
}

bool replayer_has_switched(const struct api_orphans *o)
{
    return !o->switches || o->switches != ledger_switches(o->server->ledger);
}

bool replayer_await_branch(struct api_orphans *o)
{
    struct ledger_state chain;
    int64_t progress_us = clock_mono_us();
    ledger_state(o->server->ledger, &chain);
    uint64_t known = chain.behind;
    while (chain.behind && chain.head_height < known && clock_mono_us() - progress_us < BRANCH_STALL_US) {
        uint64_t height = chain.head_height;
        if (replayer_has_switched(o) || replayer_stopping(o))
            return false;
        usleep(BRANCH_POLL_US);
        ledger_state(o->server->ledger, &chain);
        if (chain.head_height > height)
            progress_us = clock_mono_us();
    }
    return true;
}

struct tx *replayer_read(struct api_orphans *o, uint64_t number)
{
    THREAD_ASSERT_OWNER(&o->owner);
    struct tx *tx;
    uint64_t found;
    struct err err;
    int rc = ledger_orphan_next(o->server->ledger, number - 1, &found, &tx, &err);
    o->unreadable |= rc && rc != ERR_NOT_FOUND;
    if (rc || found == number)
        return rc ? NULL : tx;
    tx_free(tx);
    return NULL;
}

static void put_away(struct api_orphans *o, uint64_t number,
                     int (*how)(struct ledger *ledger, uint64_t number, struct err *err))
{
    THREAD_ASSERT_OWNER(&o->owner);
    struct err err = {0};
    int rc = how(o->server->ledger, number, &err);
    if (rc && rc != ERR_NOT_FOUND)
        log_warn("replay", "cannot mark a rolled-back transaction as done: %s", err.message);
    ledger_merge_progress(o->server->ledger);
}

void replayer_finish(struct api_orphans *o, uint64_t number)
{
    put_away(o, number, ledger_orphan_done);
}

void replayer_supersede(struct api_orphans *o, uint64_t number)
{
    put_away(o, number, ledger_orphan_superseded);
}

void replayer_conclude(struct api_orphans *o, uint64_t number, size_t untold)
{
    THREAD_ASSERT_OWNER(&o->owner);
    if (orphan_conflicts_untold(o->conflicts) <= untold) {
        replayer_finish(o, number);
        return;
    }
    o->told = mem_reallocarray(o->told, o->told_count + 1, sizeof(*o->told));
    o->told[o->told_count++] = number;
}

void replayer_report(struct api_orphans *o)
{
    THREAD_ASSERT_OWNER(&o->owner);
    if (!orphan_conflicts_write(o->conflicts))
        return;
    for (size_t i = 0; i < o->told_count; i++)
        replayer_finish(o, o->told[i]);
    o->told_count = 0;
}

bool replayer_keep_versions(struct api_orphans *o)
{
    replayer_keep_ready(o->server, o->started_us);
    pthread_mutex_lock(&o->lock);
    bool backward = o->backward;
    o->backward = false;
    pthread_mutex_unlock(&o->lock);
    if (!backward)
        return false;
    bool signs = replayer_may_sign(o);
    if (signs && !replayer_write_again(o->server))
        return false;
    pthread_mutex_lock(&o->lock);
    o->backward = true;
    pthread_mutex_unlock(&o->lock);
    return signs;
}

/* ---- the thread ---- */

static struct timespec after(int64_t us)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    int64_t ns = t.tv_nsec + us * 1000;
    return (struct timespec){t.tv_sec + ns / 1000000000, ns % 1000000000};
}

/* Sleeps until there are new orphans, or, when that is not 0, for a while. False: it is to end. */
static bool sleep_until_needed(struct api_orphans *o, int64_t at_most_us)
{
    struct timespec until = after(at_most_us);
    int rc = 0;
    pthread_mutex_lock(&o->lock);
    while (!o->wake && !o->stopping && rc != ETIMEDOUT)
        rc = at_most_us ? pthread_cond_timedwait(&o->cond, &o->lock, &until)
                        : pthread_cond_wait(&o->cond, &o->lock);
    o->wake = false;
    bool go_on = !o->stopping;
    pthread_mutex_unlock(&o->lock);
    return go_on;
}

static bool any_orphans(struct api_orphans *o)
{
    struct tx *tx;
    uint64_t number;
    struct err err;
    int rc = ledger_orphan_next(o->server->ledger, o->newest, &number, &tx, &err);
    if (!rc)
        tx_free(tx);
    return rc != ERR_NOT_FOUND;
}

/* Not after a look that a switch has cut short: what is still to come may replace what was lost so far. */
static void tell_if_whole(struct api_orphans *o)
{
    if (!o->waiting_count || !replayer_has_switched(o))
        replayer_report(o);
}

static bool survey(struct api_orphans *o)
{
    struct err err = {0};
    o->switches = ledger_switches(o->server->ledger);
    if (!o->switches || !replayer_refuse_unstamped(o))
        return false;
    if (!replayer_survey(o->server, &o->aliases, &o->surveyed, &err))
        return true;
    log_warn("replay", "the replay of rolled-back transactions is retried later: %s", err.message);
    return false;
}

/* Only progress extends an announcement. */
static void announce_waiting(struct api_orphans *o)
{
    buf_auto struct buf scopes = BUF_INIT;
    if (o->waiting_count != o->announced_count)
        replayer_announce(o, &scopes);
}

/* One look; returns how long to sleep at most until the next, 0: until there is something new. */
static int64_t look(struct api_orphans *o)
{
    bool soon = replayer_keep_versions(o);
    if (!o->waiting_count && !o->told_count && !orphan_conflicts_untold(o->conflicts) && !any_orphans(o)) {
        branch_clear(o->aliases.branch);
        ledger_merge_stall(o->server->ledger, false);
        ledger_merge_announce(o->server->ledger, NULL,
                              0); /* another node may have finished what was announced */
        return soon ? LOOK_SOON_US : 0;
    }
    if (!replayer_may_sign(o))
        return LOOK_LATE_US;
    tell_if_whole(o); /* what could not be written before */
    if (!survey(o) || !replayer_take_new(o)) {
        bool switched = replayer_has_switched(o);
        o->switches = 0; /* not all were looked at */
        if (!switched)
            ledger_merge_stall(o->server->ledger, true);
        return switched ? LOOK_US : LOOK_LATE_US;
    }
    ledger_merge_stall(o->server->ledger, false);
    if (o->waiting_count)
        replayer_look_again(o);
    announce_waiting(o);
    tell_if_whole(o);
    if (o->customs && !o->waiting_count && !replayer_stopping(o)) {
        orphan_misfits_tell(o->server, o->conflicts, &o->customs);
        replayer_report(o);
    }
    if (!o->waiting_count && !any_orphans(o))
        branch_clear(o->aliases.branch);
    if (!o->waiting_count || o->aliases.count > ALIASES_MAX)
        orphan_aliases_clear(&o->aliases);
    soon = replayer_keep_versions(o);
    if (soon || o->waiting_count)
        return soon ? LOOK_SOON_US : LOOK_US;
    return o->unreadable || o->told_count || orphan_conflicts_untold(o->conflicts) ? LOOK_LATE_US : 0;
}

static void *replayer_run(void *arg)
{
    struct api_orphans *o = arg;
    THREAD_ASSERT_OWNER(&o->owner);
    int64_t sleep_us = LOOK_US;
    while (sleep_until_needed(o, sleep_us)) {
        o->draft = draft_open(o->server);
        sleep_us = look(o);
        draft_close(o->draft);
    }
    thread_owner_release(&o->owner); /* to replayer_stop */
    return NULL;
}

static void on_event(void *arg, enum ledger_event event)
{
    struct api_orphans *o = arg;
    if (event != LEDGER_EVENT_ORPHANS && event != LEDGER_EVENT_BACKWARD && event != LEDGER_EVENT_REVIEW)
        return;
    pthread_mutex_lock(&o->lock);
    o->backward |= event == LEDGER_EVENT_BACKWARD;
    o->wake = true;
    pthread_cond_signal(&o->cond);
    pthread_mutex_unlock(&o->lock);
}

int replayer_start(struct api_server *server, struct err *err)
{
    struct api_orphans *o = mem_zalloc(sizeof(*o));
    pthread_condattr_t attributes;
    o->server = server;
    o->started_us = clock_wall_us();
    o->wake = true; /* an earlier run may have left some */
    o->conflicts = orphan_conflicts_new(server);
    o->aliases.branch = branch_new();
    pthread_mutex_init(&o->lock, NULL);
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&o->cond, &attributes);
    pthread_condattr_destroy(&attributes);
    server->orphans = o; /* the thread reads it at once if an earlier run has left orphans */
    int rc = thread_start(&o->thread, THREAD("api-orphans"), replayer_run, o, err);
    if (rc) {
        server->orphans = NULL;
        branch_free(o->aliases.branch);
        orphan_conflicts_free(o->conflicts);
        pthread_mutex_destroy(&o->lock);
        pthread_cond_destroy(&o->cond);
        free(o);
        return rc;
    }
    api_events_add(server, on_event, o);
    ledger_review_reorgs(server->ledger, &replayer_reviewed_kind);
    ledger_keep_versions(server->ledger, true);
    return 0;
}

void replayer_stop(struct api_server *server)
{
    struct api_orphans *o = server->orphans;
    if (!o)
        return;
    ledger_review_reorgs(server->ledger, NULL);
    ledger_keep_versions(server->ledger, false);
    api_events_remove(server, on_event, o);
    pthread_mutex_lock(&o->lock);
    o->stopping = true;
    pthread_cond_signal(&o->cond);
    pthread_mutex_unlock(&o->lock);
    pthread_join(o->thread, NULL);
    replayer_report(o);
    orphan_conflicts_free(o->conflicts);
    orphan_aliases_clear(&o->aliases);
    branch_free(o->aliases.branch);
    free(o->waiting);
    free(o->told);
    json_decref(o->customs);
    pthread_mutex_destroy(&o->lock);
    pthread_cond_destroy(&o->cond);
    free(o);
    server->orphans = NULL;
}
