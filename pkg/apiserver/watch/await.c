/*
 * See await.h. A read that names a resourceVersion which this node does not have yet waits for it, as long as
 * kube-apiserver's watch cache does, and is then handled again. If it were refused at once, the client would
 * retry without a version, and see an older state. A request waits equally long for its dependencies
 * (guards), for all of them together.
 *
 * One thread ends all waits. It starts with the first of them, so a node that never lags has none.
 */
#include "context/call.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/thread.h"
#include "ledger/versions.h"
#include "watch/await.h"

#define AWAIT_US (3 * 1000 * 1000)

struct awaiting {
    struct awaiting *next;
    struct api_call *call;
    int64_t until_us;
};

struct api_awaits {
    struct ledger *ledger;
    int64_t patience_us;
    pthread_mutex_t lock; /* guards all below */
    pthread_cond_t changed;
    pthread_t thread;
    bool running, stopping;
    bool news;                      /* a block, a placing or a wait has come since the last look */
    struct awaiting *first, **last; /* the oldest first */
};

struct api_awaits *awaits_new(struct ledger *ledger)
{
    struct api_awaits *awaits = mem_zalloc(sizeof(*awaits));
    pthread_condattr_t monotonic;
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    awaits->ledger = ledger;
    awaits->patience_us = AWAIT_US;
    awaits->last = &awaits->first;
    pthread_mutex_init(&awaits->lock, NULL);
    pthread_cond_init(&awaits->changed, &monotonic);
    pthread_condattr_destroy(&monotonic);
    return awaits;
}

void awaits_set_patience(struct api_awaits *awaits, int64_t patience_us)
{
    awaits->patience_us = patience_us;
}

static uint64_t head_rv(struct ledger *ledger)
{
    const struct state_store_ops *ops = ledger_store_ops(ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(ledger));
    uint64_t rv = ops->snapshot_rv(snapshot);
    ops->snapshot_end(snapshot);
    return rv;
}

static bool has_to_wait(const struct api_awaits *awaits, const struct api_call *call, uint64_t head)
{
    const struct buf *guard = &call->guards.displaced;
    return guard->len
               ? ledger_displaces(awaits->ledger, guard->data, guard->len, ledger_placings(awaits->ledger))
               : call->version_ahead > head;
}

/* Takes out those whose wait is over; the lock is held. */
static struct awaiting *take_due(struct api_awaits *awaits, uint64_t head)
{
    int64_t now = clock_mono_us();
    struct awaiting *due = NULL, **end = &due, **at = &awaits->first;
    while (*at) {
        struct awaiting *one = *at;
        if (!awaits->stopping && one->until_us > now && has_to_wait(awaits, one->call, head)) {
            at = &one->next;
            continue;
        }
        *at = one->next;
        one->next = NULL;
        *end = one;
        end = &one->next;
    }
    awaits->last = at;
    return due;
}

static void answer_due(struct awaiting *due)
{
    while (due) {
        struct awaiting *one = due;
        due = one->next;
        call_reply_retry(one->call);
        free(one);
    }
}

/* The lock is held. */
static void await_news(struct api_awaits *awaits)
{
    if (awaits->news)
        return;
    if (awaits->first) {
        int64_t until_us = INT64_MAX;
        for (const struct awaiting *one = awaits->first; one; one = one->next)
            until_us = one->until_us < until_us ? one->until_us : until_us;
        struct timespec until = {until_us / 1000000, until_us % 1000000 * 1000};
        pthread_cond_timedwait(&awaits->changed, &awaits->lock, &until);
    } else {
        pthread_cond_wait(&awaits->changed, &awaits->lock);
    }
}

static void *run(void *arg)
{
    struct api_awaits *awaits = arg;
    pthread_mutex_lock(&awaits->lock);
    for (;;) {
        awaits->news = false;
        /* Without the lock, which the ledger's thread takes. */
        pthread_mutex_unlock(&awaits->lock);
        uint64_t head = head_rv(awaits->ledger);
        pthread_mutex_lock(&awaits->lock);
        struct awaiting *due = take_due(awaits, head);
        if (due) {
            pthread_mutex_unlock(&awaits->lock);
            answer_due(due);
            pthread_mutex_lock(&awaits->lock);
            continue;
        }
        if (awaits->stopping)
            break;
        await_news(awaits);
    }
    pthread_mutex_unlock(&awaits->lock);
    return NULL;
}

/* Until when it may wait; 0: not at all. */
static int64_t allow_wait(const struct api_awaits *awaits, struct api_call *call)
{
    struct api_request *request = call->request;
    int64_t now_us = clock_mono_us(), until_us = now_us + awaits->patience_us;
    if (!call->guards.displaced.len) {
        bool first = call->version_ahead && !request->awaited;
        request->awaited |= first;
        return first ? until_us : 0;
    }
    if (!request->guards_until_us)
        request->guards_until_us =
            request->until_us && request->until_us < until_us ? request->until_us : until_us;
    return now_us < request->guards_until_us ? request->guards_until_us : 0;
}

bool awaits_add(struct api_awaits *awaits, struct api_call *call)
{
    int64_t until_us = allow_wait(awaits, call);
    if (!until_us)
        return false;
    pthread_mutex_lock(&awaits->lock);
    if (!awaits->running)
        awaits->running =
            !awaits->stopping && !thread_start(&awaits->thread, THREAD("api-await"), run, awaits, NULL);
    bool waits = awaits->running && !awaits->stopping;
    if (waits) {
        struct awaiting *one = mem_alloc(sizeof(*one));
        *one = (struct awaiting){.call = call, .until_us = until_us};
        call_snapshot_end(call);
        *awaits->last = one;
        awaits->last = &one->next;
        awaits->news = true;
        pthread_cond_signal(&awaits->changed);
    }
    pthread_mutex_unlock(&awaits->lock);
    return waits;
}

void awaits_on_block(struct api_awaits *awaits)
{
    pthread_mutex_lock(&awaits->lock);
    if (awaits->first) {
        awaits->news = true;
        pthread_cond_signal(&awaits->changed);
    }
    pthread_mutex_unlock(&awaits->lock);
}

void awaits_on_event(void *awaits, enum ledger_event event)
{
    if (event == LEDGER_EVENT_PLACING)
        awaits_on_block(awaits);
}

void awaits_stop(struct api_awaits *awaits)
{
    pthread_mutex_lock(&awaits->lock);
    awaits->stopping = awaits->news = true;
    pthread_cond_signal(&awaits->changed);
    pthread_mutex_unlock(&awaits->lock);
    if (awaits->running)
        pthread_join(awaits->thread, NULL);
    awaits->running = false;
}

void awaits_free(struct api_awaits *awaits)
{
    pthread_mutex_destroy(&awaits->lock);
    pthread_cond_destroy(&awaits->changed);
    free(awaits);
}
