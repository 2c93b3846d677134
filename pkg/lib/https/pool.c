/* See pool.h. */
#include "https/pool.h"

#include "base/clock.h"
#include "base/fair_share.h"
#include "base/mem.h"
#include "base/thread_pool.h"
#include "https/https_internal.h"

#include <assert.h>

#define IDLE_US (60 * 1000 * 1000LL)

struct exchange {
    struct exchange *next;
    char *tenant; /* "": none */
    struct transfer transfer;
    struct buf body;
    struct https_answer answer;
    int64_t until_us;
    bool begun, ended;
    CURLcode code; /* once it has ended */
    https_done_fn done;
    void *arg;
};

struct lane {
    struct https_pool *pool;
    char *key;
    struct https_client *client;
    CURLM *multi;

    /* Under the pool's lock. */
    struct lane *next;
    struct exchange *arrived;
    struct fair_share count, bytes; /* of all that are not done */

    /* The thread's own. */
    struct exchange *taken;  /* the oldest first */
    struct fair_share begun; /* of them */
    int64_t used_us;
};

struct https_pool {
    struct pool *threads; /* one for each lane */
    pthread_mutex_t lock; /* taken before that pool's */
    pthread_cond_t ended; /* the last request has */
    struct lane *lanes;
    unsigned lane_count;
    size_t requests; /* of all lanes, until their `done` has returned, which may send the next */
    bool stopping;
};

static int stopped(struct err *err)
{
    return err_set(err, ERR_GONE, "the server is shutting down");
}

static void append(struct exchange **list, struct exchange *more)
{
    while (*list)
        list = &(*list)->next;
    *list = more;
}

static bool has_room(const struct fair_share *share, const char *tenant, int64_t size)
{
    return *tenant ? fair_share_allows(share, tenant, 1, size) : share->total < size;
}

static void lane_free(struct lane *lane)
{
    curl_multi_cleanup(lane->multi);
    https_close(lane->client);
    free(lane->key);
    free(lane);
}

/* ---- the thread of a lane ---- */

static void finish(struct lane *lane, struct exchange *exchange, bool stopping)
{
    struct err err = {0};
    CURL *curl = exchange->transfer.curl;
    if (exchange->begun) {
        curl_multi_remove_handle(lane->multi, curl);
        fair_share_add(&lane->begun, exchange->tenant, -1);
    }
    https__end(&exchange->transfer, exchange->ended ? exchange->code : CURLE_OPERATION_TIMEDOUT, &err);
    curl_easy_cleanup(curl);
    if (stopping && !exchange->ended)
        stopped(&err);
    pthread_mutex_lock(&lane->pool->lock);
    fair_share_add(&lane->count, exchange->tenant, -1);
    fair_share_add(&lane->bytes, exchange->tenant, -(int64_t)exchange->body.len);
    pthread_mutex_unlock(&lane->pool->lock);
    exchange->done(exchange->arg, &exchange->answer, &err);
    https_answer_free(&exchange->answer);
    buf_free(&exchange->body);
    free(exchange->tenant);
    free(exchange);
    pthread_mutex_lock(&lane->pool->lock);
    if (--lane->pool->requests == 0)
        pthread_cond_broadcast(&lane->pool->ended);
    pthread_mutex_unlock(&lane->pool->lock);
}

static void move_bytes(struct lane *lane)
{
    int left;
    curl_multi_perform(lane->multi, &left);
    for (CURLMsg *message; (message = curl_multi_info_read(lane->multi, &left));) {
        for (struct exchange *exchange = lane->taken; exchange; exchange = exchange->next) {
            if (exchange->transfer.curl != message->easy_handle)
                continue;
            exchange->ended = true;
            exchange->code = message->data.result;
            break;
        }
    }
}

/* Finishes what is over, and begins what there is room for. Returns how many milliseconds may pass. */
static int advance(struct lane *lane, bool stopping)
{
    int64_t now = clock_mono_us();
    if (lane->taken)
        lane->used_us = now;
    int64_t next_us = lane->used_us + IDLE_US;
    for (struct exchange **at = &lane->taken, *exchange; (exchange = *at);) {
        if (stopping || exchange->ended || exchange->until_us <= now) {
            *at = exchange->next;
            finish(lane, exchange, stopping);
        } else {
            at = &exchange->next;
        }
    }
    for (struct exchange *exchange = lane->taken; exchange; exchange = exchange->next) {
        if (!exchange->begun && has_room(&lane->begun, exchange->tenant, HTTPS_LANE_CONNECTIONS_MAX)) {
            curl_multi_add_handle(lane->multi, exchange->transfer.curl);
            exchange->begun = true;
            fair_share_add(&lane->begun, exchange->tenant, 1);
        }
        if (exchange->until_us < next_us)
            next_us = exchange->until_us;
    }
    return stopping || next_us < now ? 0 : (int)((next_us - now) / 1000) + 1;
}

/* False: the lane has left the pool. */
static bool take_arrived(struct lane *lane, bool *stopping)
{
    struct https_pool *pool = lane->pool;
    pthread_mutex_lock(&pool->lock);
    append(&lane->taken, lane->arrived);
    lane->arrived = NULL;
    *stopping = pool->stopping;
    bool stays = lane->taken || (!pool->stopping && clock_mono_us() < lane->used_us + IDLE_US);
    if (!stays) {
        struct lane **at = &pool->lanes;
        while (*at != lane)
            at = &(*at)->next;
        *at = lane->next;
        pool->lane_count--;
    }
    pthread_mutex_unlock(&pool->lock);
    return stays;
}

static void run_lane(void *arg)
{
    struct lane *lane = arg;
    for (bool stopping; take_arrived(lane, &stopping);) {
        move_bytes(lane);
        curl_multi_poll(lane->multi, NULL, 0, advance(lane, stopping), NULL);
    }
    lane_free(lane);
}

/* ---- the pool ---- */

/* A connection is good only for those who would have believed its other end, too. */
static char *lane_key(const struct https_options *options, const char *url)
{
    const char *parts[] = {url, options->ca.text, options->ca.file, options->cert.text, options->cert.file};
    struct buf key = BUF_INIT;
    buf_printf(&key, "%d%d%d", (int)options->trust, options->plain_too, options->by_proxy);
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++)
        if (parts[i])
            buf_printf(&key, " %zu %zu %s", i, strlen(parts[i]), parts[i]);
    return buf_steal(&key);
}

/* NULL: there is no room for another one. The lock is held. */
static struct lane *find_lane(struct https_pool *pool, const struct https_options *options, const char *key)
{
    for (struct lane *lane = pool->lanes; lane; lane = lane->next)
        if (!strcmp(lane->key, key))
            return lane;
    struct https_client *client;
    if (pool->lane_count == HTTPS_POOL_LANES_MAX || https_open(&client, options, NULL))
        return NULL;
    struct lane *lane = mem_alloc(sizeof(*lane));
    *lane = (struct lane){.pool = pool,
                          .key = mem_strdup(key),
                          .client = client,
                          .multi = curl_multi_init(),
                          .next = pool->lanes};
    curl_multi_setopt(lane->multi, CURLMOPT_MAXCONNECTS, (long)HTTPS_LANE_CONNECTIONS_MAX);
    if (!lane->multi || pool_spawn(pool->threads, run_lane, lane, NULL)) {
        lane_free(lane);
        return NULL;
    }
    pool->lanes = lane;
    pool->lane_count++;
    return lane;
}

/* The lock is held. */
static void put(struct lane *lane, const char *tenant, struct https_request request, https_done_fn done,
                void *arg)
{
    struct exchange *exchange = mem_alloc(sizeof(*exchange));
    *exchange = (struct exchange){.tenant = mem_strdup(tenant),
                                  .until_us = clock_mono_us() + request.timeout_ms * 1000,
                                  .done = done,
                                  .arg = arg};
    if (request.until_us && request.until_us < exchange->until_us)
        exchange->until_us = request.until_us;
    if (request.body) {
        buf_append(&exchange->body, buf_str(request.body), request.body->len);
        request.body = &exchange->body;
    }
    https__begin(&exchange->transfer, curl_easy_init(), lane->client, &request, &exchange->answer);
    lane->pool->requests++;
    fair_share_add(&lane->count, tenant, 1);
    fair_share_add(&lane->bytes, tenant, (int64_t)exchange->body.len);
    append(&lane->arrived, exchange);
    curl_multi_wakeup(lane->multi);
}

int https_pool_send(struct https_pool *pool, const struct https_options *options,
                    const struct https_request *request, https_done_fn done, void *arg, struct err *err)
{
    return https_pool_send_for(pool, NULL, options, request, done, arg, err);
}

int https_pool_send_for(struct https_pool *pool, const char *tenant, const struct https_options *options,
                        const struct https_request *request, https_done_fn done, void *arg, struct err *err)
{
    assert(request->timeout_ms > 0);
    tenant = tenant ?: "";
    mem_auto char *key = lane_key(options, request->url);
    int rc = 0;
    pthread_mutex_lock(&pool->lock);
    struct lane *lane = pool->stopping ? NULL : find_lane(pool, options, key);
    if (pool->stopping)
        rc = stopped(err);
    else if (!lane || !has_room(&lane->count, tenant, HTTPS_LANE_REQUESTS_MAX) ||
             !has_room(&lane->bytes, tenant, HTTPS_LANE_BYTES_MAX))
        rc = err_set(err, ERR_TOO_MANY, "too many requests are waiting for a response");
    else
        put(lane, tenant, *request, done, arg);
    pthread_mutex_unlock(&pool->lock);
    return rc;
}

struct https_pool *https_pool_new(void)
{
    static const struct pool_options options = {.thread.name = "https", .threads_max = HTTPS_POOL_LANES_MAX};
    struct https_pool *pool = mem_zalloc(sizeof(*pool));
    pool->threads = pool_new(&options);
    pthread_mutex_init(&pool->lock, NULL);
    pthread_cond_init(&pool->ended, NULL);
    return pool;
}

void https_pool_await_lull(struct https_pool *pool, int64_t timeout_us)
{
    int64_t until = clock_mono_us() + timeout_us;
    const struct timespec at = {.tv_sec = until / 1000000, .tv_nsec = until % 1000000 * 1000};
    pthread_mutex_lock(&pool->lock);
    while (pool->requests && !pthread_cond_clockwait(&pool->ended, &pool->lock, CLOCK_MONOTONIC, &at))
        ;
    pthread_mutex_unlock(&pool->lock);
}

void https_pool_stop(struct https_pool *pool)
{
    pthread_mutex_lock(&pool->lock);
    pool->stopping = true;
    for (struct lane *lane = pool->lanes; lane; lane = lane->next)
        curl_multi_wakeup(lane->multi);
    pthread_mutex_unlock(&pool->lock);
    pool_stop(pool->threads);
}

void https_pool_free(struct https_pool *pool)
{
    https_pool_stop(pool);
    pool_free(pool->threads);
    pthread_cond_destroy(&pool->ended);
    pthread_mutex_destroy(&pool->lock);
    free(pool);
}
