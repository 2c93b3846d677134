/* See http_fairness.h. Lock order: this file's lock, then libmicrohttpd's. */
#include "http/http_fairness.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rand.h"
#include "context/compiled.h"
#include "fairness/seats.h"

#include <stdio.h>

#define GROUP "flowcontrol.apiserver.k8s.io"
#define SEATS 128
#define WAIT_US 15000000LL
#define REFUSAL_US \
    1000000LL /* in a crowd 429 takes so long, or who asks again at once would fill the rounds */
#define CONFIGURATION_GOOD_US 100000 /* so seldom a request looks into the store for it */
#define CROWD 32                     /* requests that a thread serves between two of one connection */

static const struct compiled_type schema_type = {.group = GROUP, .resource = "flowschemas"};
static const struct compiled_type level_type = {.group = GROUP, .resource = "prioritylevelconfigurations"};

struct http_fairness {
    pthread_mutex_t lock;
    struct compiled_set *schemas, *levels;
    int64_t good_until_us;
    struct flows *flows;
    struct seats *seats;
};

struct http_turn {
    struct seat seat;          /* under the lock */
    struct http_stream stream; /* open while seat.wake is set */
    bool left;
    char schema_uid[RAND_UUID_MAX], level_uid[RAND_UUID_MAX];
};

struct http_fairness *http_fairness_new(void)
{
    struct http_fairness *f = mem_zalloc(sizeof(*f));
    pthread_mutex_init(&f->lock, NULL);
    f->flows = flows_new(NULL, NULL);
    f->seats = seats_new(SEATS);
    return f;
}

void http_fairness_free(struct http_fairness *f)
{
    seats_free(f->seats);
    flows_free(f->flows);
    compiled_release(&f->schemas);
    compiled_release(&f->levels);
    pthread_mutex_destroy(&f->lock);
    free(f);
}

/* ---- the configuration; the lock is held ---- */

/* Whether *known has become another set. What cannot be read changes nothing. */
static bool renew(struct compiled_set **known, struct api_server *server, const struct compiled_type *type)
{
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    struct compiled_set *found = NULL;
    struct err err;
    int rc = compiled_find(&found, server, snapshot, type, &err);
    ops->snapshot_end(snapshot);
    if (rc)
        return false;
    bool other = found != *known;
    compiled_release(known);
    *known = found;
    return other;
}

static json_t *objects_of(const struct compiled_set *set)
{
    json_t *objects = json_array();
    for (size_t i = 0; i < compiled_count(set); i++)
        json_array_append(objects, compiled_at(set, i)->object);
    return objects;
}

static void configure(struct http_fairness *f, struct api_server *server, int64_t now_us)
{
    if (now_us < f->good_until_us)
        return;
    f->good_until_us = now_us + CONFIGURATION_GOOD_US;
    bool other = renew(&f->schemas, server, &schema_type);
    if (!renew(&f->levels, server, &level_type) && !other)
        return;
    json_auto_t *schemas = objects_of(f->schemas), *levels = objects_of(f->levels);
    flows_free(f->flows);
    f->flows = flows_new(schemas, levels);
    seats_configure(f->seats, levels);
}

void http_fairness_metrics(struct api_http *http, struct buf *out)
{
    struct http_fairness *f = http->fairness;
    pthread_mutex_lock(&f->lock);
    configure(f, http->server, clock_mono_us());
    seats_metrics(f->seats, out);
    pthread_mutex_unlock(&f->lock);
}

/* ---- a request's turn ---- */

static enum seat_state enter(struct http_request *request)
{
    struct http_fairness *f = request->http->fairness;
    struct http_turn *turn = request->turn;
    struct rbac_attributes attributes = http_attributes(request);
    struct flow_class class = {"", "", "", ""};
    pthread_mutex_lock(&f->lock);
    configure(f, request->http->server, request->started_us);
    flows_classify(f->flows, &attributes, &class);
    strncpy(turn->schema_uid, class.schema_uid, RAND_UUID_MAX - 1);
    strncpy(turn->level_uid, class.level_uid, RAND_UUID_MAX - 1);
    enum seat_state state = seats_enter(f->seats, &class, &turn->seat);
    pthread_mutex_unlock(&f->lock);
    return state;
}

static void wake(struct seat *seat)
{
    http_stream_wake(&((struct http_turn *)seat)->stream); /* its first member */
}

/* A thread serves all its connections that have a request, one after the other, before it looks for new ones:
 * so reads would never hold two seats at once, and who has a thousand connections would have a thousand
 * turns. In a crowd a request therefore keeps its seat until the thread's next round, and a round is no
 * longer than there are seats. */
static bool sits_out_round(struct http_request *request)
{
    atomic_fetch_add(&request->http->waiting, 1); /* before `stopping` is read: see http_stream_wait */
    bool sits = !atomic_load(&request->http->stopping);
    if (sits) {
        MHD_suspend_connection(request->mhd);
        MHD_resume_connection(request->mhd);
    }
    atomic_fetch_sub(&request->http->waiting, 1);
    return sits;
}

/* The schema "exempt" says so, and cannot be changed. */
static bool is_exempt(const struct api_identity *who)
{
    for (size_t i = 0; i < who->group_count; i++)
        if (!strcmp(who->groups[i], "system:masters"))
            return true;
    return false;
}

/* Whether the connection is suspended now. */
static bool begin(struct http_request *request, enum seat_state *state)
{
    static _Thread_local unsigned served;
    struct http_turn *turn = request->turn = mem_zalloc(sizeof(*turn));
    bool crowded = ++served - request->connection->served > CROWD;
    request->connection->served = served;
    *state = enter(request);
    bool held = *state == SEAT_REFUSED && crowded;
    if (*state != SEAT_BUSY && !held)
        return *state == SEAT_TAKEN && crowded && sits_out_round(request);
    http_stream_open(&turn->stream, request, clock_mono_us() + (held ? REFUSAL_US : WAIT_US));
    turn->seat.wake = wake;
    return (held || enter(request) == SEAT_AWAITED) && http_stream_wait(&turn->stream);
}

/* Whether it has got a seat, or needs none. */
static bool end_waiting(struct http_request *request)
{
    struct http_fairness *f = request->http->fairness;
    struct http_turn *turn = request->turn;
    pthread_mutex_lock(&f->lock);
    bool let_in = turn->seat.state == SEAT_TAKEN || turn->seat.state == SEAT_NONE;
    if (!let_in)
        seats_leave(f->seats, &turn->seat);
    turn->seat.wake = NULL;
    pthread_mutex_unlock(&f->lock);
    http_stream_close(&turn->stream);
    return let_in;
}

bool http_turn_take(struct http_request *request)
{
    enum seat_state state = SEAT_TAKEN;
    if (request->err.code || is_exempt(request->who))
        return true;
    if (!request->turn && begin(request, &state))
        return false;
    if (request->turn->seat.wake ? !end_waiting(request) : state == SEAT_REFUSED)
        err_set(&request->err, ERR_TOO_MANY, "Too many requests, please try again later.");
    return true;
}

void http_turn_leave(struct http_request *request)
{
    struct http_fairness *f = request->http->fairness;
    if (!request->turn || request->turn->left)
        return;
    request->turn->left = true;
    pthread_mutex_lock(&f->lock);
    seats_leave(f->seats, &request->turn->seat);
    pthread_mutex_unlock(&f->lock);
}

void http_turn_tell(const struct http_request *request, struct MHD_Response *response)
{
    if (!request->turn || !*request->turn->schema_uid)
        return;
    MHD_add_response_header(response, "X-Kubernetes-PF-FlowSchema-UID", request->turn->schema_uid);
    MHD_add_response_header(response, "X-Kubernetes-PF-PriorityLevel-UID", request->turn->level_uid);
}

void http_turn_free(struct http_request *request)
{
    if (request->turn && request->turn->seat.wake)
        end_waiting(request);
    http_turn_leave(request);
    free(request->turn);
}
