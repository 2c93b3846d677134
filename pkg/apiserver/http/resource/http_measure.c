/*
 * See http_measure.h. The threads alternately take a batch of items from the list, and encode it without the
 * lock into their own queue. The pieces record the order in which these queues are read.
 */
#include "http/resource/http_measure.h"

#include "base/byte_queue.h"
#include "base/mem.h"
#include "object/encoding/protobuf_memo.h"

#include <pthread.h>
#include <sys/param.h>

#define BATCH_ITEMS 128
#define BATCH_BYTES ((size_t)192 * 1024)
#define ITEM_KEPT_MAX (8 * 1024)
#define TURN_BATCHES 8
#define HELP_FROM ((size_t)256 * 1024)  /* a shorter list is over before another thread is there */
#define KEPT_STEP ((size_t)1024 * 1024) /* each list may keep so much, and takes more in such steps */

struct piece {
    struct byte_queue *queue;
    size_t len; /* that is not read yet */
};

struct batch {
    struct buf items[BATCH_ITEMS];
    size_t count;
    bool kept;
    size_t piece;
    struct buf bytes; /* of the items */
    struct protobuf_memo memo;
};

struct http_measure {
    struct fair_job help;
    atomic_uint holders; /* the help may get its turn when the list is long gone */
    struct http_measure_source source;
    struct byte_queue own, helper;

    pthread_mutex_t lock; /* for what follows, and the source */
    pthread_cond_t helped;
    unsigned helping; /* a turn may begin before the last is quite over */
    bool ended, marked;
    size_t len;
    size_t size;  /* of the queues */
    size_t taken; /* of http->kept */
    struct piece *pieces;
    size_t count, cap, next;
};

static void release(struct http_measure *m)
{
    if (atomic_fetch_sub(&m->holders, 1) > 1)
        return;
    pthread_cond_destroy(&m->helped);
    pthread_mutex_destroy(&m->lock);
    free(m);
}

static bool may_keep(struct http_measure *m)
{
    for (; m->size > KEPT_STEP + m->taken; m->taken += KEPT_STEP) {
        if (atomic_fetch_add(&m->source.http->kept, KEPT_STEP) >= HTTP_KEPT_MAX) {
            atomic_fetch_sub(&m->source.http->kept, KEPT_STEP);
            return false;
        }
    }
    return true;
}

static void take_batch(struct http_measure *m, struct byte_queue *queue, struct batch *batch)
{
    if (!m->marked && !may_keep(m))
        m->marked = api_list_mark(m->source.list);
    batch->count = 0;
    for (size_t bytes = 0; batch->count < BATCH_ITEMS && bytes < BATCH_BYTES;) {
        m->ended = !m->source.next(m->source.arg, &batch->items[batch->count]);
        if (m->ended)
            break;
        bytes += batch->items[batch->count++].len;
    }
    batch->kept = !m->marked;
    if (!batch->kept)
        return;
    if (m->count == m->cap) {
        m->cap = m->cap ? 2 * m->cap : 16;
        m->pieces = mem_reallocarray(m->pieces, m->cap, sizeof(*m->pieces));
    }
    batch->piece = m->count;
    m->pieces[m->count++] = (struct piece){queue, 0};
}

static void write_batch(const struct represent *represent, struct batch *batch)
{
    struct represent_list list = {.represent = represent, .memo = &batch->memo};
    buf_clear(&batch->bytes);
    for (struct buf *item = batch->items; item < batch->items + batch->count; item++) {
        represent_list_item(&batch->bytes, &list, item->data, item->len);
        if (item->cap > ITEM_KEPT_MAX) /* or each place of the batch would come to hold the largest */
            buf_free(item);
    }
}

/* The lock is held, and released meanwhile. */
static void do_batch(struct http_measure *m, struct byte_queue *queue, struct batch *batch)
{
    size_t size = queue->size;
    take_batch(m, queue, batch);
    pthread_mutex_unlock(&m->lock);
    write_batch(m->source.represent, batch);
    if (batch->kept)
        byte_queue_put(queue, batch->bytes.data, batch->bytes.len);
    pthread_mutex_lock(&m->lock);
    m->len += batch->bytes.len;
    m->size += queue->size - size;
    if (batch->kept)
        m->pieces[batch->piece].len = batch->bytes.len;
}

static void batch_free(struct batch *batch)
{
    for (size_t i = 0; i < BATCH_ITEMS; i++)
        buf_free(&batch->items[i]);
    buf_free(&batch->bytes);
    protobuf_memo_free(&batch->memo);
}

/* The same holds for the lock: a pool that can have no thread does a job at once. */
static void invite(struct http_measure *m)
{
    atomic_fetch_add(&m->holders, 1);
    pthread_mutex_unlock(&m->lock);
    if (!fair_queue_put(m->source.http->costly, &m->help, m->source.user, false))
        atomic_fetch_sub(&m->holders, 1);
    pthread_mutex_lock(&m->lock);
}

/* For a turn, after which the user's other jobs have theirs. */
static void help(struct fair_job *job)
{
    struct http_measure *m = (struct http_measure *)job; /* its first member */
    struct batch batch = {0};
    pthread_mutex_lock(&m->lock);
    m->helping++;
    for (int i = 0; i < TURN_BATCHES && !m->ended; i++)
        do_batch(m, &m->helper, &batch);
    if (!m->ended)
        invite(m);
    m->helping--;
    pthread_cond_signal(&m->helped);
    pthread_mutex_unlock(&m->lock);
    batch_free(&batch);
    release(m);
}

struct http_measure *http_measure_rest(const struct http_measure_source *source, size_t *len, bool *marked)
{
    struct http_measure *m = mem_alloc(sizeof(*m));
    *m = (struct http_measure){.help.fn = help,
                               .holders = 1,
                               .source = *source,
                               .lock = PTHREAD_MUTEX_INITIALIZER,
                               .helped = PTHREAD_COND_INITIALIZER};
    struct batch batch = {0};
    pthread_mutex_lock(&m->lock);
    while (!m->ended && m->len < HELP_FROM)
        do_batch(m, &m->own, &batch);
    if (!m->ended)
        invite(m);
    while (!m->ended)
        do_batch(m, &m->own, &batch);
    while (m->helping)
        pthread_cond_wait(&m->helped, &m->lock);
    *len = m->len;
    *marked = m->marked;
    pthread_mutex_unlock(&m->lock);
    batch_free(&batch);
    return m;
}

bool http_measure_has_more(struct http_measure *m)
{
    while (m->next < m->count && !m->pieces[m->next].len)
        m->next++;
    return m->next < m->count;
}

size_t http_measure_read(struct http_measure *m, char *out, size_t max)
{
    if (!http_measure_has_more(m))
        return 0;
    struct piece *piece = &m->pieces[m->next];
    size_t n = MIN(piece->len, max);
    byte_queue_take(piece->queue, out, n);
    piece->len -= n;
    return n;
}

void http_measure_free(struct http_measure *m)
{
    if (!m)
        return;
    atomic_fetch_sub(&m->source.http->kept, m->taken);
    byte_queue_free(&m->own);
    byte_queue_free(&m->helper);
    free(m->pieces);
    release(m);
}
