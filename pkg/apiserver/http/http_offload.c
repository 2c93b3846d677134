/*
 * Offloads expensive work from the HTTP threads to the worker pool; otherwise one request would delay all
 * other clients of its thread. The handover takes about 100 µs, so cheap work stays on its thread. The cost
 * has to be estimated in advance, from the size of the request and of the stored data.
 */
#include "http/http_internal.h"

#include "base/find.h"
#include "base/mem.h"
#include "object/custom/crd.h"

#include <string.h>

#define BODY_COSTS (8 * 1024)
#define OBJECT_COSTS (32 * 1024)

struct http_offload {
    struct fair_job job;
    struct http_request *request;
    void (*fn)(struct http_request *request);
    struct http_stream stream; /* notices that the client hangs up */
};

/* ---- what costs much ---- */

/* A short text may stand for a long one: operations that copy, and YAML's anchors. */
static bool may_grow(const struct buf *body)
{
    return body->len &&
           (find_bytes(body->data, body->len, "\"copy\"", 6) || memchr(body->data, '&', body->len));
}

/* A state of the past is made of what has changed since. */
static bool lists_past(const struct api_request *request)
{
    const char *version = request->resource_version;
    return (request->continue_token && *request->continue_token) ||
           (version && *version && strcmp(version, "0") != 0);
}

/* The object that is to be changed. */
static size_t stored_size(const struct http_request *request)
{
    const struct api_request *api = &request->api;
    return api_object_size(request->http->server, api->kind, api->namespace, api->name);
}

bool http_call_costs(struct http_request *request)
{
    const struct api_request *api = &request->api;
    if (api->body_len && api->kind->custom && !crd_is_compiled(api->kind->custom))
        return true;
    switch (api->verb) {
    case API_GET:
    case API_WATCH:
        return false;
    case API_LIST:
        return lists_past(api) || (api->kind->custom && api->kind->custom->crd->webhook);
    case API_DELETE_COLLECTION:
        return true;
    case API_CREATE:
        return api->body_len > BODY_COSTS || may_grow(&request->body);
    default:
        return api->body_len > BODY_COSTS || may_grow(&request->body) || stored_size(request) > OBJECT_COSTS;
    }
}

/* ---- computing it ---- */

static void run(struct fair_job *job)
{
    struct http_offload *aside = (struct http_offload *)job; /* its first member */
    struct api_http *http = aside->request->http;
    if (http->on_aside)
        http->on_aside(http->on_aside_arg);
    aside->fn(aside->request);
}

bool http_offload_begin(struct http_request *request, void (*fn)(struct http_request *request), bool is_rest)
{
    struct http_offload *aside = mem_zalloc(sizeof(*aside));
    aside->job.fn = run;
    aside->request = request;
    aside->fn = fn;
    aside->stream.in_work = true;
    http_stream_open(&aside->stream, request, 0);
    request->aside = aside;
    request->api.left = &aside->stream.ended;
    if (fair_queue_put(request->http->costly, &aside->job, request->who->name, is_rest))
        return true;
    http_offload_end(request);
    err_set(&request->err, ERR_TOO_MANY, "Too many requests, please try again later.");
    return false;
}

void http_offload_end(struct http_request *request)
{
    if (!request->aside)
        return;
    http_stream_close(&request->aside->stream);
    free(request->aside);
    request->aside = NULL;
    request->api.left = NULL;
}
