/*
 * Hands the listening socket over to the next binary in a reload. Connections cannot be handed over, so that
 * needs a moment at which no request is in progress. To reach one, responses close their connections, and new
 * connections are left in the listen queue. While a slow request delays that moment, they are accepted in
 * rounds, so that they do not wait for it.
 */
#include "http/http_internal.h"

#include "base/clock.h"
#include "base/thread.h"
#include "http/http.h"
#include "http/http_kubelet_port.h"

#include <unistd.h>

#define STEP_MS 2
#define FAREWELL_MS 100
#define ANSWER_MS 500
#define ROUND_US (500 * 1000LL)
#define SPARE_US (5 * 1000 * 1000LL)
#define ROUNDS_US (30 * 1000 * 1000LL) /* then nobody is let in: slow requests may overlap for ever */
#define LAST_US (30 * 1000 * 1000LL)   /* for those that are in by then: what a webhook may take */

void http_holds_port(struct http_request *request, bool holds)
{
    if (request->holds_port != holds)
        atomic_fetch_add(&request->http->port_holders, holds ? 1 : -1);
    request->holds_port = holds;
}

void http_spare(struct http_request *request)
{
    atomic_store(&request->connection->spared_us, clock_mono_us() + SPARE_US);
}

/* Answers are spared only while others are let in, so nobody waits for a slow reader. Holders are read first:
 * they become spared before they let go. */
static bool is_held(struct api_http *http)
{
    int64_t now_us = clock_mono_us(), closed_us = http->leaving_us + ROUNDS_US;
    if (atomic_load(&http->port_holders))
        return now_us < closed_us + LAST_US;
    bool spared = false;
    pthread_mutex_lock(&http->lock);
    for (const struct http_connection *c = http->connections; c && !spared; c = c->next)
        spared = now_us < atomic_load(&c->spared_us);
    pthread_mutex_unlock(&http->lock);
    return spared && now_us < closed_us;
}

static void let_in_when_due(struct api_http *http)
{
    int64_t now_us = clock_mono_us();
    if (now_us < http->let_in_us + ROUND_US || now_us > http->leaving_us + ROUNDS_US)
        return;
    http->let_in_us = now_us;
    http_accept(http, http->listen_fd, http->connections_max);
    http_kubelet_port_accept(http);
}

static void drain(struct api_http *http)
{
    if (!atomic_exchange(&http->leaving_port, true)) {
        MHD_quiesce_daemon(http->daemon);
        http_kubelet_port_pause(http);
        http->leaving_us = http->let_in_us = clock_mono_us();
    }
    while (is_held(http)) {
        let_in_when_due(http);
        usleep(STEP_MS * 1000);
    }
}

static void *usher_main(void *arg)
{
    struct api_http *http = arg;
    for (; atomic_load(&http->usher_runs); usleep(STEP_MS * 1000))
        let_in_when_due(http);
    return NULL;
}

/* What the caller stops next may take its time, so the rounds go on. */
void api_http_drain(struct api_http *http)
{
    drain(http);
    atomic_store(&http->usher_runs, true);
    if (thread_start(&http->usher, THREAD("http-drain"), usher_main, http, NULL))
        atomic_store(&http->usher_runs, false);
}

/* Whoever was let in gets an answer. */
static bool has_unanswered(struct api_http *http)
{
    bool young = false;
    pthread_mutex_lock(&http->lock);
    for (const struct http_connection *c = http->connections; c && !young; c = c->next)
        young = !atomic_load(&c->requested);
    pthread_mutex_unlock(&http->lock);
    return young || atomic_load(&http->active) > 0 || is_held(http);
}

/* Who keeps a connection hears with an answer that it was the last one. Whoever is busy asks again within a
 * moment; were the connection closed before, the next request could be on its way already. */
int api_http_hand_over(struct api_http *http)
{
    if (atomic_exchange(&http->usher_runs, false))
        pthread_join(http->usher, NULL);
    drain(http);
    for (int ms = 0; ms < FAREWELL_MS || (ms < ANSWER_MS && has_unanswered(http));) {
        int64_t round_us = http->let_in_us;
        http_stream_end_all(http, false);
        usleep(STEP_MS * 1000);
        drain(http);
        ms = http->let_in_us == round_us ? ms + STEP_MS : 0;
    }
    http_stream_end_all(http, false); /* what was spared in vain */
    int fd = http->listen_fd;
    http->listen_fd = -1;
    return fd;
}
