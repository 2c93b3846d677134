/*
 * Keeps one connection to a server. The dialer tries the servers in rounds: while there is no connection, and
 * also while the server is in a minority, since the majority would evict this agent's pods.
 */
#include "uplink/uplink_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rand.h"
#include "base/thread.h"
#include "codec/json.h"
#include "mux/reply.h"
#include "uplink/uplink_plan.h"

#include <sys/param.h>
#include <unistd.h>

#define STREAMS_MAX 256
#define BACKOFF_MIN_US (SECOND_US / 2)
#define BACKOFF_MAX_US (5 * SECOND_US)
#define BACKOFF_SPARING_US (60 * SECOND_US) /* on a metered link, or while a server is connected */
#define STABLE_US (5 * SECOND_US)           /* a shorter connection does not reset the backoff */
#define SEARCH_EVERY_US (10 * SECOND_US)
#define ERRORS_MAX 64
#define SERVICE_S 30

struct connection {
    struct uplink *uplink;
    struct mux *mux;
    char *url;
    int64_t round_trip_us, began_us;
    bool refused;
};

/* ---- with the lock ---- */

/* Takes the status. The file is in memory. */
static void publish(const struct uplink *u, json_t *status)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, status);
    json_decref(status);
    if (u->o.status_file)
        file_replace(u->o.status_file, text.data, text.len, NULL);
}

static void report_failure(struct uplink *u, const char *url, const char *why)
{
    if (u->mux || u->dialer.stopping || !strcmp(json_str_or_empty(u->errors, url), why))
        return;
    if (json_object_size(u->errors) >= ERRORS_MAX)
        json_object_clear(u->errors);
    json_set_str(u->errors, url, why);
    log_warn("agent", "no connection to %s: %s", url, why);
    publish(u, json_pack("{so*}", "error", json_sprintf("%s: %s", url, why)));
}

static void announce(struct uplink *u)
{
    u->members_changed = true;
    worker_wake(&u->dispatcher);
    worker_wake(&u->dialer);
    pthread_cond_broadcast(&u->changed);
}

void uplink__hang_up(struct uplink *u)
{
    if (u->connection)
        mux_close(u->connection->mux);
    if (u->mux) {
        cache_hasten_saves(u);
        u->offline_us = clock_mono_us();
    }
    u->connection = NULL;
    u->mux = NULL;
    u->majority_us = 0;
    announce(u);
}

static void ping(const struct connection *c)
{
    bool metered = json_bool_at(c->uplink->state, "metered");
    json_auto_t *message =
        json_pack("{sb sb so}", "ping", true, "metered", metered, "clock", uplink__describe_time());
    mux_tune(c->mux, &(struct mux_tuning){agent_heartbeat_us(metered),
                                          agent_timeout_us(metered, c->round_trip_us), metered});
    mux_send(c->mux, message);
}

static bool has_returned_server(const json_t *state, const json_t *before)
{
    const char *name;
    json_t *live;
    json_object_foreach(json_at(state, "live"), name, live)
    {
        if (json_is_true(live) && !json_bool_at(before, "live", name))
            return true;
    }
    return false;
}

static void on_state(struct connection *c, json_t *state)
{
    struct uplink *u = c->uplink;
    u->starts_over |= json_bool_at(u->state, "majority") && !json_bool_at(state, "majority");
    if (!u->mux || has_returned_server(state, u->state))
        u->return_us = clock_mono_us();
    json_decref(u->state);
    u->state = json_copy(state);
    json_set_str(u->state, "url", c->url);
    cache_put(u, cache_feed(u, CACHE_STATE), CACHE_STATE, u->state);
    cache_note_release(u);
    ping(c);
    announce(u);
    if (u->mux)
        return;
    u->mux = c->mux;
    u->online_us = clock_mono_us();
    json_object_clear(u->errors);
    log_info("agent", "connected to server %s at %s", json_str_or_empty(state, "server"), c->url);
    publish(u, json_pack("{ss ss}", "server", json_str_or_empty(state, "server"), "url", c->url));
    for (struct feed *f = u->feeds; f; f = f->next)
        cache_subscribe(u, f);
}

static void take_message(struct connection *c, const json_t *message)
{
    if (json_str(message, "feed")) {
        cache_apply(c->uplink, message);
    } else if (json_is_object(json_at(message, "state"))) {
        on_state(c, json_at(message, "state"));
    } else if (json_at(message, "poll")) {
        ping(c);
    } else if (json_at(message, "time")) {
        if (uplink__take_time(message) && c->uplink->mux)
            ping(c);
    } else if (json_str(message, "refused")) {
        c->refused = true;
        report_failure(c->uplink, c->url, json_str(message, "refused"));
    }
}

static json_t *make_hello(const struct uplink *u, const struct uplink_socket *socket)
{
    json_t *versions = json_object(), *text;
    const char *key;
    json_object_foreach(cache_feed(u, AGENT_OWN_PODS)->texts, key, text)
    {
        json_auto_t *pod = cache_parse(text);
        if (kube_pod_active(pod))
            json_set_str(versions, kube_uid(pod), json_str_or_empty(pod, "metadata", "resourceVersion"));
    }
    return json_pack("{s{ss ss sI ss* so so}}", "hello", "address", socket->address, "gateway",
                     socket->gateway, "roundTrip", (json_int_t)socket->round_trip_us, "previous",
                     json_str(u->state, "server"), "pods", versions, "clock", uplink__describe_time());
}

/* ---- the connection's thread ---- */

static void on_message(void *arg, const json_t *message)
{
    struct connection *c = arg;
    pthread_mutex_lock(&c->uplink->lock);
    if (c->uplink->connection == c)
        take_message(c, message);
    pthread_mutex_unlock(&c->uplink->lock);
}

static void on_packet(void *arg, const void *bytes, size_t len)
{
    const struct uplink_options *o = &((struct connection *)arg)->uplink->o;
    struct agent_packet packet;
    if (agent_packet_decode(&packet, bytes, len))
        o->packet(o->arg, packet.from, packet.bytes, packet.len);
}

static void on_stream(void *arg, const json_t *request, int fd)
{
    const struct uplink_options *o = &((struct connection *)arg)->uplink->o;
    o->serve(o->arg, request, fd);
}

static void *connection_main(void *arg)
{
    struct connection *c = arg;
    struct uplink *u = c->uplink;
    struct err why;
    mux_run(c->mux, &why);
    pthread_mutex_lock(&u->lock);
    if (u->connection == c) {
        u->timed_out = why.code == ERR_TIMEOUT;
        u->starts_over |= u->mux && clock_mono_us() > c->began_us + STABLE_US;
        uplink__hang_up(u);
        if (!c->refused)
            report_failure(u, c->url, why.message);
    }
    pthread_mutex_unlock(&u->lock);
    mux_free(c->mux);
    free(c->url);
    free(c);
    pthread_mutex_lock(&u->lock);
    u->threads--;
    pthread_cond_broadcast(&u->changed);
    pthread_mutex_unlock(&u->lock);
    return NULL;
}

/* ---- the dialer ---- */

/* With the lock. */
static void adopt(struct uplink *u, const char *url, const struct uplink_socket *socket)
{
    struct connection *c = mem_alloc(sizeof(*c));
    *c = (struct connection){.uplink = u,
                             .url = mem_strdup(url),
                             .round_trip_us = socket->round_trip_us,
                             .began_us = clock_mono_us()};
    c->mux =
        mux_new(&(struct mux_options){.fd = socket->fd,
                                      .dials = true,
                                      .tuning = {agent_heartbeat_us(false), AGENT_HELLO_TIMEOUT_US, false},
                                      .streams_max = STREAMS_MAX,
                                      .arg = c,
                                      .message = on_message,
                                      .packet = on_packet,
                                      .serve = on_stream});
    mux_set_transport(c->mux, socket->tcp_fd);
    json_auto_t *hello = make_hello(u, socket);
    mux_send(c->mux, hello);
    uplink__hang_up(u);
    u->connection = c;
    u->threads++;
    thread_start_or_abort(NULL, THREAD("uplink"), connection_main, c);
}

json_t *uplink_urls(struct uplink *u)
{
    pthread_mutex_lock(&u->lock);
    json_t *urls = uplink_plan_round(u->o.servers, u->state, u->timed_out && !u->mux, rand_below(UINT32_MAX));
    pthread_mutex_unlock(&u->lock);
    return urls;
}

/* After a whole round has failed, the servers may have other addresses, as behind a new router. */
static void search_for_server(struct uplink *u)
{
    if (!u->o.find || !u->backoff_us || clock_mono_us() < u->next_search_us)
        return;
    u->next_search_us = clock_mono_us() + SEARCH_EVERY_US;
    json_auto_t *state = uplink_state(u);
    size_t count = 0;
    mem_auto const char **names = json_sorted_keys(json_at(state, "urls"), &count);
    const char *server = count && !json_bool_at(state, "metered") ? names[rand_below((uint32_t)count)] : NULL;
    json_auto_t *addresses = server ? u->o.find(server) : NULL;
    if (server)
        uplink_plan_add_found(u->round, json_str_or_empty(state, "urls", server), addresses);
}

static void try_next(struct uplink *u, bool online)
{
    struct uplink_socket socket = {.fd = -1, .tcp_fd = -1};
    struct err err;
    if (!json_array_size(u->round)) {
        json_decref(u->round);
        u->round = uplink_urls(u);
        if (!online)
            search_for_server(u);
    }
    const char *url = json_or_empty_(json_array_get(u->round, 0));
    pthread_mutex_lock(&u->lock);
    mem_auto char *query = uplink_plan_query(u->state, online, clock_mono_us() - u->offline_us);
    pthread_mutex_unlock(&u->lock);
    int rc = u->o.dial(u->o.arg, url, query, &u->dialer.stopping, &socket, &err);
    pthread_mutex_lock(&u->lock);
    if (rc)
        report_failure(u, url, err.message);
    else
        adopt(u, url, &socket);
    json_array_remove(u->round, 0);
    if (!json_array_size(u->round)) {
        bool sparing = online || json_bool_at(u->state, "metered");
        if (!u->connection && u->backoff_us == BACKOFF_MIN_US) /* after the second round */
            offline_avoid_tunnel(u);
        u->backoff_us =
            worker_backoff(u->backoff_us, BACKOFF_MIN_US, sparing ? BACKOFF_SPARING_US : BACKOFF_MAX_US);
        u->next_dial_us = clock_mono_us() + u->backoff_us / 2 + rand_below((uint32_t)(u->backoff_us / 2));
    }
    pthread_mutex_unlock(&u->lock);
}

int64_t uplink__dial(void *uplink)
{
    struct uplink *u = uplink;
    pthread_mutex_lock(&u->lock);
    bool online = u->mux, content = online ? json_bool_at(u->state, "majority") : u->connection != NULL;
    if (u->starts_over) {
        json_array_clear(u->round);
        u->backoff_us = u->next_dial_us = 0;
        u->starts_over = false;
    }
    pthread_mutex_unlock(&u->lock);
    int64_t report_us = online ? offline_report_ends(u) : WORKER_NEVER;
    int64_t wait_us = content ? WORKER_NEVER : u->next_dial_us - clock_mono_us();
    if (wait_us > 0)
        return MIN(wait_us, report_us);
    try_next(u, online);
    return 0;
}

/* ---- other threads ---- */

void uplink_check_clock(struct uplink *u)
{
    pthread_mutex_lock(&u->lock);
    if (uplink__note_clock_set() && u->mux)
        ping(u->connection);
    pthread_mutex_unlock(&u->lock);
}

static int call(struct uplink *u, const json_t *request, bool duplex, int timeout_s, json_t **result, int *fd,
                struct err *err)
{
    pthread_mutex_lock(&u->lock);
    int stream = u->mux && request ? mux_open(u->mux, request, duplex) : -1;
    pthread_mutex_unlock(&u->lock);
    if (stream < 0)
        return err_set(err, ERR_IO, "the agent is not connected to a server");
    int rc = mux_read_reply(stream, timeout_s, result, err);
    if (!rc && fd)
        *fd = stream;
    else
        close(stream);
    return rc;
}

int uplink__call(struct uplink *u, const json_t *request, int timeout_s, json_t **result, int *fd,
                 struct err *err)
{
    return call(u, request, false, timeout_s, result, fd, err);
}

int uplink_open(struct uplink *u, const char *op)
{
    json_auto_t *request = json_pack("{ss}", "op", op);
    int fd = -1;
    call(u, request, true, SERVICE_S, NULL, &fd, &(struct err){0});
    return fd;
}

int uplink_dial_service(void *uplink, const char *node, const char *service, const json_t *question, int *fd,
                        struct err *err)
{
    json_auto_t *request =
        json_pack("{ss ss ss sO*}", "op", "rpc", "node", node, "service", service, "question", question);
    int rc = uplink__call(uplink, request, SERVICE_S, NULL, fd, err);
    return rc == ERR_IO ? err_set(err, ERR_UNAVAILABLE, "no server responds") : rc;
}

void uplink_send_packet(void *uplink, const char *node, const void *bytes, size_t len)
{
    struct uplink *u = uplink;
    buf_auto struct buf packet = BUF_INIT;
    agent_packet_encode(&packet, &(struct agent_packet){"", node, bytes, len});
    pthread_mutex_lock(&u->lock);
    if (u->mux)
        mux_send_packet(u->mux, packet.data, packet.len);
    pthread_mutex_unlock(&u->lock);
}
