/* See session_replicator.h. */
#include "sessions/session_replicator.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread_pool.h"
#include "base/worker.h"
#include "blob/peer_rpc.h"
#include "codec/json.h"
#include "context/node_events.h"
#include "context/partition_state.h"
#include "sessions/session_file.h"
#include "pki/rotation.h"

#define SERVICE "sessions"
#define SIGN_OUTS_SERVICE "sign-outs"
#define CATCH_UP_US INT64_C(10000000) /* after which a node without peers trusts its own file */
#define BATCH 16                      /* sessions in a request; each may have a long token */
#define AT_ONCE 16
#define PATIENCE_S 10
#define RETRY_MIN_US INT64_C(500000)
#define RETRY_MAX_US INT64_C(60000000)

struct session_replicator {
    struct task task; /* first */
    struct api_server *server;
    struct sessions *sessions;
    struct session_file *file;
    struct pool *pool;
    _Atomic int64_t catch_up_until_us;
    atomic_bool used; /* there has been a session */

    /* The task's. */
    json_t *sent; /* the name of each reachable member, to the version that it has */
    int64_t retry_us;
};

struct delivery {
    struct session_replicator *replicator;
    const char *node;
    uint64_t version;
    bool failed;
};

static int64_t now_s(void)
{
    return clock_wall_us() / 1000000;
}

static void wake(struct session_replicator *r)
{
    r->used = true;
    pool_schedule(r->pool, &r->task, 0);
}

static void take(struct session_replicator *r, const json_t *items)
{
    bool missed = false;
    for (size_t i = 0; i < json_array_size(items); i++)
        missed |= sessions_merge(r->sessions, json_array_get(items, i), now_s());
    session_file_save(r->file, now_s(), NULL);
    r->used = true;
    if (missed)
        wake(r);
}

static int serve(void *replicator, const json_t *question, struct sink answer, struct err *err)
{
    (void)answer;
    (void)err;
    take(replicator, question);
    return 0;
}

static int serve_sign_outs(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct session_replicator *r = arg;
    json_auto_t *items = sessions_export(r->sessions, true, now_s());
    (void)question;
    return peer_rpc_write_json(answer, items, err);
}

static int fetch_sign_outs(struct session_replicator *r, const char *node, struct err *err)
{
    json_auto_t *question = json_object(), *items = NULL;
    int rc =
        peer_rpc_ask_json(r->server->neighbours, node, SIGN_OUTS_SERVICE, question, PATIENCE_S, &items, err);
    if (!rc)
        take(r, items);
    return rc == ERR_METHOD ? 0 : rc; /* 0.6.0 sends them unasked */
}

static void deliver(void *deliveries, size_t index)
{
    struct delivery *d = (struct delivery *)deliveries + index;
    uint64_t version = d->version;
    struct err err;
    int rc = version ? 0 : fetch_sign_outs(d->replicator, d->node, &err);
    json_auto_t *changes = sessions_changes(d->replicator->sessions, &version, now_s());
    for (size_t first = 0; !rc && first < json_array_size(changes); first += BATCH) {
        json_auto_t *batch = json_array();
        for (size_t i = first; i < first + BATCH && i < json_array_size(changes); i++)
            json_array_append(batch, json_array_get(changes, i));
        rc = peer_rpc_ask_json(d->replicator->server->neighbours, d->node, SERVICE, batch, PATIENCE_S, NULL,
                               &err);
    }
    d->failed = rc && rc != ERR_METHOD; /* an earlier release */
    if (d->failed)
        log_debug("dashboard", "cannot send sessions to node %s: %s", d->node, err.message);
    else
        d->version = version;
}

/* A member that is unreachable is forgotten: it may return without its sessions. */
static int64_t run(struct task *task)
{
    struct session_replicator *r = (struct session_replicator *)task;
    struct partition_state state = api_partition_state(r->server);
    mem_auto struct delivery *all = mem_calloc(state.count + 1, sizeof(*all));
    size_t count = 0;
    bool failed = false;
    for (const struct partition_member *m = state.members; m < state.members + state.count; m++)
        if (m->reachable && !m->self)
            all[count++] = (struct delivery){r, m->name, (uint64_t)json_int_or(0, r->sent, m->name), false};
    thread_parallel_for(THREAD("sessions"), count, AT_ONCE, deliver, all);
    json_object_clear(r->sent);
    for (size_t i = 0; i < count; i++) {
        json_set_int(r->sent, all[i].node, (int64_t)all[i].version);
        failed |= all[i].failed;
    }
    if (!failed && count + 1 == state.count)
        r->catch_up_until_us = 0;
    free(state.members);
    r->retry_us = failed ? worker_backoff(r->retry_us, RETRY_MIN_US, RETRY_MAX_US) : 0;
    return failed ? clock_mono_us() + r->retry_us : POOL_NEVER;
}

int session_replicator_commit(struct session_replicator *r, struct err *err)
{
    wake(r);
    return session_file_save(r->file, now_s(), err);
}

bool session_replicator_is_catching_up(struct session_replicator *r)
{
    return clock_mono_us() < r->catch_up_until_us;
}

static void on_ledger_event(void *arg, enum ledger_event event)
{
    struct session_replicator *r = arg;
    if (event == LEDGER_EVENT_MEMBERS && r->used)
        wake(r);
}

struct session_replicator *session_replicator_start(struct api_server *server, struct sessions *sessions)
{
    struct session_replicator *r = mem_zalloc(sizeof(*r));
    task_init(&r->task, run, NULL);
    r->server = server;
    r->sessions = sessions;
    r->pool = pool_new(&(struct pool_options){.thread = {.name = "sessions"}, .threads_max = 1});
    r->sent = json_object();
    r->file = session_file_open(server->data_dir, pki_trusted_cas(server->pki), sessions, now_s());
    r->catch_up_until_us = clock_mono_us() + CATCH_UP_US;
    api_events_add(server, on_ledger_event, r);
    peer_rpc_serve(server->neighbours, SERVICE, serve, r);
    peer_rpc_serve(server->neighbours, SIGN_OUTS_SERVICE, serve_sign_outs, r);
    json_auto_t *restored = sessions_export(sessions, false, now_s());
    if (json_array_size(restored))
        wake(r);
    return r;
}

void session_replicator_stop(struct session_replicator *r)
{
    peer_rpc_withdraw(r->server->neighbours, SERVICE);
    peer_rpc_withdraw(r->server->neighbours, SIGN_OUTS_SERVICE);
    api_events_remove(r->server, on_ledger_event, r);
    pool_free(r->pool);
    session_file_close(r->file);
    json_decref(r->sent);
    free(r);
}
