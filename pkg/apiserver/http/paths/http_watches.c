/*
 * Multiplexes several watches in one response, since a browser opens at most six connections to a server:
 *
 *     GET /katena/v1/ui/watch?path0=/api/v1/pods&version0=17&labels0=app=web&fields0=&table0=true&path1=…
 *
 * A line is the number of a watch, a space, and an event. Each watch is authorized like any other; one that
 * is refused or ends reports that with an ERROR, and the others continue.
 */
#include "http/http_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "http/http_grant.h"
#include "http/http_watchdog.h"

#include <stdio.h>

#define WATCHES_MAX 16
#define DURATION_US INT64_C(300000000) /* then the client comes again, and shows that it still may */

struct part {
    struct http_watches *all;
    struct route route;
    struct api_request request;
    struct api_response *response; /* NULL: there is no such kind */
    struct represent represent;
    bool over;
};

struct http_watches {
    struct http_request *request; /* until it streams */
    struct http_stream stream;
    struct http_grant *grant; /* the request's */
    struct part parts[WATCHES_MAX];
    size_t count;
    atomic_size_t opening;
    struct buf pending;
};

/* ---- opening ---- */

static const char *argument(const struct http_watches *all, const char *name, size_t index)
{
    char numbered[32];
    snprintf(numbered, sizeof(numbered), "%s%zu", name, index);
    const char *value = http_argument(all->request, numbered);
    return value && *value ? value : NULL;
}

static void one_less(struct http_watches *all)
{
    if (atomic_fetch_sub(&all->opening, 1) == 1)
        http_meet_done(all->request);
}

static void on_opened(void *arg, struct api_response *response)
{
    struct part *part = arg;
    part->response = response;
    one_less(part->all);
}

static void open_part(struct http_watches *all, size_t index)
{
    struct http_request *request = all->request;
    struct part *part = &all->parts[index];
    const struct route *route = &part->route;
    part->all = all;
    route_parse(&part->route, argument(all, "path", index));
    const struct schema_kind *kind =
        kind_set_by_resource(http_kinds(request), route->group, route->version, route->resource);
    if (!kind || !route_allows(kind, "", API_WATCH) || *route->name ||
        (*route->namespace && !kind->namespaced))
        return;
    bool table = argument(all, "table", index);
    part->represent =
        (struct represent){.form = {NEGOTIATE_JSON, table ? NEGOTIATE_TABLE : NEGOTIATE_OBJECT, false},
                           .kinds = request->kinds,
                           .kind = kind,
                           .overlay = &request->http->overlay,
                           .include_object = "Metadata"};
    part->request = (struct api_request){.user = api_identity_user(request->who),
                                         .verb = API_WATCH,
                                         .kinds = request->kinds,
                                         .kind = kind,
                                         .subresource = "",
                                         .namespace = route->namespace,
                                         .name = "",
                                         .label_selector = argument(all, "labels", index),
                                         .field_selector = argument(all, "fields", index),
                                         .resource_version = argument(all, "version", index),
                                         .grace_period_s = -1};
    atomic_fetch_add(&all->opening, 1);
    api_handle(request->http->server, &part->request, on_opened, part);
}

static void open_all(struct http_request *request)
{
    struct http_watches *all = request->watches;
    atomic_store(&all->opening, 1);
    for (size_t i = 0; i < all->count; i++)
        open_part(all, i);
    one_less(all);
}

enum MHD_Result http_watches_run(struct http_request *request)
{
    if (strcmp(request->method, "GET") != 0)
        return http_reply_not_found(request);
    struct http_watches *all = request->watches = mem_zalloc(sizeof(*all));
    all->request = request;
    while (all->count < WATCHES_MAX && argument(all, "path", all->count))
        all->count++;
    if (!all->count || argument(all, "path", WATCHES_MAX))
        err_set(&request->err, ERR_BAD_REQUEST, "specify 1 to %d collections, as path0, path1 and so on",
                WATCHES_MAX);
    if (request->err.code || !http_offload_begin(request, open_all, false))
        return http_reply_err(request);
    return http_meet_wait(request) ? http_watches_reply(request) : MHD_YES;
}

void http_watches_free(struct http_watches *all)
{
    if (!all)
        return;
    for (size_t i = 0; i < all->count; i++) {
        if (all->parts[i].response)
            api_response_free(all->parts[i].response);
        route_free(&all->parts[i].route);
    }
    if (!all->request)
        http_stream_close(&all->stream);
    buf_free(&all->pending);
    free(all);
}

/* ---- streaming ---- */

/* Why is not told: the client lists again, and that answer has the words. */
static void end_part(struct http_watches *all, size_t index)
{
    buf_printf(&all->pending, "%zu {\"type\":\"ERROR\"}\n", index);
    all->parts[index].over = true;
}

/* Takes about a block of events. Returns whether the watch wants to be asked again. */
static bool take_events(struct http_watches *all, size_t index)
{
    struct part *part = &all->parts[index];
    struct api_watch *watch = part->response->watch;
    struct api_watch_event event;
    size_t before = all->pending.len;
    part->represent.now_us = clock_wall_us();
    while (!part->over && all->pending.len - before < (size_t)HTTP_BLOCK_SIZE &&
           api_watch_next(watch, &event)) {
        if (!http_grant_holds(all->grant)) {
            end_part(all, index);
            break;
        }
        buf_printf(&all->pending, "%zu ", index);
        represent_event(&all->pending, &part->represent, false, event.type, event.json, event.json_len);
        part->over = !strcmp(event.type, "ERROR");
    }
    if (!part->over && api_watch_ended(watch))
        end_part(all, index);
    return api_watch_paused(watch);
}

static ssize_t read_events(void *cls, uint64_t position, char *out, size_t max)
{
    struct http_watches *all = cls;
    bool paused = false;
    (void)position;
    http_stream_begin(&all->stream);
    if (!all->pending.len) {
        buf_free(&all->pending);
        if (atomic_load(&all->stream.ended))
            return MHD_CONTENT_READER_END_OF_STREAM;
        for (size_t i = 0; i < all->count; i++)
            paused |= !all->parts[i].over && take_events(all, i);
    }
    size_t n = all->pending.len < max ? all->pending.len : max;
    if (n) {
        memcpy(out, all->pending.data, n);
        buf_consume(&all->pending, n);
    } else if (http_stream_wait(&all->stream) && paused) {
        http_stream_wake(&all->stream);
    }
    return (ssize_t)n;
}

static void wake(void *stream)
{
    http_stream_wake(stream);
}

static void stream_free(void *all)
{
    http_watches_free(all);
}

/* The answer ends as a whole with the right to one of its watches. The client then asks for each again. */
static void begin_grant(struct http_request *request, struct http_watches *all)
{
    struct rbac_attributes rights[WATCHES_MAX] = {0};
    char *names[WATCHES_MAX];
    size_t count = 0;
    for (size_t i = 0; i < all->count; i++) {
        const struct api_request *asked = &all->parts[i].request;
        if (!all->parts[i].response || !all->parts[i].response->watch)
            continue;
        names[count] = http_selected_name(asked->field_selector, asked->kind);
        rights[count] = (struct rbac_attributes){.verb = "watch",
                                                 .group = asked->kind->group,
                                                 .resource = asked->kind->plural,
                                                 .subresource = "",
                                                 .namespace = asked->namespace,
                                                 .name = names[count]};
        count++;
    }
    http_grant_begin_with(request, rights, count);
    all->grant = request->grant;
    while (count)
        free(names[--count]);
}

enum MHD_Result http_watches_reply(struct http_request *request)
{
    struct http_watches *all = request->watches;
    http_offload_end(request);
    request->watches = NULL;
    all->request = NULL;
    http_request_streams(request);
    http_stream_open(&all->stream, request, clock_mono_us() + DURATION_US);
    begin_grant(request, all);
    for (size_t i = 0; i < all->count; i++) {
        const struct api_response *response = all->parts[i].response;
        if (response && response->watch) {
            api_watch_bound(response->watch);
            api_watch_on_ready(response->watch, wake, &all->stream);
        } else {
            end_part(all, i);
        }
    }
    struct MHD_Response *stream =
        http_response_from_callback(MHD_SIZE_UNKNOWN, 1024, read_events, all, stream_free);
    MHD_add_response_header(stream, "Content-Type", "text/plain; charset=utf-8");
    MHD_add_response_header(stream, "X-Content-Type-Options", "nosniff");
    return http_queue(request, MHD_HTTP_OK, stream);
}
