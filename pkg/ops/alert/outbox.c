/* See outbox.h. */
#include "alert/outbox.h"

#include "alert/send.h"
#include "base/clock.h"
#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/worker.h"
#include "codec/json.h"

#define QUEUE_MAX 32
#define RETRY_MAX_US INT64_C(300000000)
/* A mail that lacks only the server's reply counts as delivered after this, which is before the next node's
 * turn to send it again. It stays queued until the reply comes. */
#define UNCONFIRMED_US INT64_C(30000000)

enum offer { OFFER_PENDING, OFFER_DELIVERED, OFFER_REJECTED, OFFER_FAILED };

struct receiver {
    struct outbox *outbox;
    const char *address;
    struct worker worker;
    struct deadline *deadline;
    atomic_bool submitted; /* of struct alert_attempt */

    /* Under the outbox's lock. Messages are arrays of alerts, and never change. */
    json_t *queue;
    const json_t *sending;
    enum offer offer; /* what has become of outbox->offered here */
    int64_t retry_at_us, pause_us;

    /* The thread's own, about the last message that it did not deliver. */
    char *key;
    enum alert_size size; /* the largest that was not rejected */
    char mail_id[RAND_UUID_MAX];
};

struct outbox {
    const struct alert_options *options;
    const char *node;
    int64_t retry_us, limit_us;
    atomic_bool stopping;
    pthread_mutex_t lock;
    pthread_cond_t attempted;
    const json_t *offered; /* the message that outbox_send waits for */
    struct receiver receivers[ALERT_RECEIVERS_MAX];
};

#define each_receiver(r, outbox)                   \
    for (struct receiver *r = (outbox)->receivers; \
         r < (outbox)->receivers + (outbox)->options->receiver_count; r++)

/* ---- the thread of a receiver ---- */

/* The same for a message that was withdrawn and planned again, although details change. The caller's. */
static char *key_of(const json_t *alerts)
{
    struct buf key = BUF_INIT;
    const json_t *alert;
    size_t i;
    json_array_foreach(alerts, i, alert)
        buf_printf(&key, "%s %s,", json_str_or_empty(alert, "id"), json_str_or_empty(alert, "status"));
    return buf_steal(&key);
}

static void forget_message(struct receiver *r, char *next_key)
{
    free(r->key);
    r->key = next_key;
    r->size = ALERT_FULL;
    rand_uuid(r->mail_id);
}

static enum offer deliver(struct receiver *r, const json_t *alerts)
{
    struct outbox *o = r->outbox;
    mem_auto char *key = key_of(alerts);
    if (!r->key || strcmp(r->key, key) != 0)
        forget_message(r, mem_strdup(key));
    for (; r->size < ALERT_SIZES; r->size++) {
        const struct alert_attempt attempt = {o->options, r->address, o->node,      alerts,
                                              r->size,    r->mail_id, &o->stopping, &r->submitted};
        struct err err;
        int rc = alert_send(&attempt, &err);
        r->submitted = false;
        if (!rc) {
            forget_message(r, NULL);
            return OFFER_DELIVERED;
        }
        if (!o->stopping)
            log_warn("alerts", "cannot send alerts to %s", err.message);
        if (rc != ERR_INVALID)
            return OFFER_FAILED;
    }
    return OFFER_REJECTED;
}

/* After a rejection the deadline runs on, until the receiver takes a message again. The lock is held. */
static void note_outcome(struct receiver *r, const json_t *alerts, enum offer outcome)
{
    struct outbox *o = r->outbox;
    bool failed = outcome == OFFER_FAILED;
    if (!failed && json_array_get(r->queue, 0) == alerts)
        json_array_remove(r->queue, 0);
    if (outcome == OFFER_DELIVERED)
        deadline_set(r->deadline, json_array_size(r->queue) ? clock_mono_us() + o->limit_us : DEADLINE_NONE);
    if (r->offer == OFFER_PENDING && (failed || alerts == o->offered))
        r->offer = outcome;
    r->pause_us = failed ? worker_backoff(r->pause_us, o->retry_us, RETRY_MAX_US) : 0;
    r->retry_at_us = clock_mono_us() + r->pause_us;
    pthread_cond_signal(&o->attempted);
}

static int64_t pass(void *arg)
{
    struct receiver *r = arg;
    struct outbox *o = r->outbox;
    pthread_mutex_lock(&o->lock);
    json_t *alerts = o->stopping ? NULL : json_array_get(r->queue, 0);
    int64_t early_us = alerts ? r->retry_at_us - clock_mono_us() : WORKER_NEVER;
    if (early_us <= 0) {
        r->sending = json_incref(alerts);
        if (r->offer == OFFER_FAILED)
            r->offer = OFFER_PENDING;
        pthread_mutex_unlock(&o->lock);
        enum offer outcome = deliver(r, alerts);
        pthread_mutex_lock(&o->lock);
        note_outcome(r, alerts, outcome);
        r->sending = NULL;
        json_decref(alerts);
    }
    pthread_mutex_unlock(&o->lock);
    return early_us;
}

/* ---- offering a message: the lock is held ---- */

static void enqueue(struct receiver *r, json_t *alerts)
{
    if (json_array_size(r->queue) == QUEUE_MAX) {
        log_warn("alerts", "a receiver has not accepted %d messages: dropping the oldest", QUEUE_MAX);
        json_array_remove(r->queue, r->sending ? 1 : 0);
    }
    json_array_append(r->queue, alerts);
    r->offer = OFFER_PENDING;
    r->retry_at_us = 0;
    deadline_tighten(r->deadline, clock_mono_us() + r->outbox->limit_us);
    worker_wake(&r->worker);
}

/* Nothing is owed then. The caller has a deadline of its own for trying again. */
static void withdraw(struct receiver *r, const json_t *alerts)
{
    size_t last = json_array_size(r->queue) - 1;
    if (json_array_get(r->queue, last) != alerts)
        return;
    json_array_remove(r->queue, last);
    if (!last)
        deadline_set(r->deadline, DEADLINE_NONE);
}

static enum offer sum_up(struct outbox *o, bool unconfirmed_counts)
{
    bool pending = false, failed = false;
    each_receiver(r, o)
    {
        if (r->offer == OFFER_DELIVERED || (unconfirmed_counts && r->sending == o->offered && r->submitted))
            return OFFER_DELIVERED;
        pending |= r->offer == OFFER_PENDING;
        failed |= r->offer == OFFER_FAILED;
    }
    return pending ? OFFER_PENDING : failed ? OFFER_FAILED : OFFER_REJECTED;
}

static enum offer await_outcome(struct outbox *o)
{
    int64_t begun_us = clock_mono_us();
    for (;;) {
        int64_t now_us = clock_mono_us();
        enum offer outcome = sum_up(o, o->stopping || now_us - begun_us >= UNCONFIRMED_US);
        if (outcome != OFFER_PENDING || o->stopping)
            return outcome;
        const struct timespec until = {.tv_sec = now_us / 1000000 + 2}; /* `submitted` signals nothing */
        pthread_cond_clockwait(&o->attempted, &o->lock, CLOCK_MONOTONIC, &until);
    }
}

/* ---- the outbox ---- */

int outbox_send(struct outbox *outbox, const json_t *alerts)
{
    pthread_mutex_lock(&outbox->lock);
    json_t *message = json_deep_copy(alerts);
    outbox->offered = message;
    each_receiver(r, outbox) enqueue(r, message);
    enum offer outcome = await_outcome(outbox);
    if (outcome != OFFER_DELIVERED)
        each_receiver(r, outbox) withdraw(r, message);
    outbox->offered = NULL;
    json_decref(message);
    pthread_mutex_unlock(&outbox->lock);
    return outcome == OFFER_DELIVERED ? 0 : outcome == OFFER_REJECTED ? ERR_INVALID : ERR_UNAVAILABLE;
}

struct outbox *outbox_start(const struct alert_options *options, const char *node, int64_t retry_us,
                            int64_t limit_us)
{
    struct outbox *outbox = mem_alloc(sizeof(*outbox));
    *outbox = (struct outbox){.options = options, .node = node, .retry_us = retry_us, .limit_us = limit_us};
    pthread_mutex_init(&outbox->lock, NULL);
    pthread_cond_init(&outbox->attempted, NULL);
    each_receiver(r, outbox)
    {
        size_t index = (size_t)(r - outbox->receivers);
        mem_auto char *name = mem_printf("receiver %zu", index + 1);
        *r = (struct receiver){.outbox = outbox,
                               .address = options->receivers[index],
                               .deadline = deadline_new(ALERT_TASK, name, NULL, NULL),
                               .queue = json_array()};
        worker_init(&r->worker, pass, r);
        worker_start(&r->worker, "alerts-send");
    }
    return outbox;
}

void outbox_interrupt(struct outbox *outbox)
{
    pthread_mutex_lock(&outbox->lock);
    outbox->stopping = true;
    pthread_cond_signal(&outbox->attempted);
    pthread_mutex_unlock(&outbox->lock);
}

void outbox_free(struct outbox *outbox)
{
    each_receiver(r, outbox)
    {
        worker_stop(&r->worker);
        worker_free(&r->worker);
        deadline_free(r->deadline);
        json_decref(r->queue);
        free(r->key);
    }
    pthread_cond_destroy(&outbox->attempted);
    pthread_mutex_destroy(&outbox->lock);
    free(outbox);
}
