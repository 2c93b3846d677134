/* See metrics.h. No label has text that a client chose: a resource is named only if it is served. */
#include "http/paths/metrics.h"

#include "base/clock.h"
#include "base/metric.h"
#include "http/http_internal.h"
#include "http/paths/request_metrics.h"
#include "http/paths/version.h"

#include <string.h>

#define NO_VERB "OTHER"

static const struct metric
    watchers = METRIC("apiserver_registered_watchers", "gauge", "", "Open watches."),
    connections = METRIC("katena_api_connections", "gauge", "", "Open connections."),
    build_info =
        METRIC("kubernetes_build_info", "gauge",
               "build_date compiler git_commit git_tree_state git_version go_version major minor platform",
               "Always 1. The labels are the fields of /version.");

void metrics_init(struct metrics *metrics)
{
    metrics->requests = request_metrics_new();
    pthread_mutex_init(&metrics->classes.lock, NULL);
    pthread_mutex_init(&metrics->components_lock, NULL);
}

void metrics_free(struct metrics *metrics)
{
    request_metrics_free(metrics->requests);
    pthread_mutex_destroy(&metrics->classes.lock);
    pthread_mutex_destroy(&metrics->components_lock);
}

/* ---- recording ---- */

static bool is_connect(const char *subresource)
{
    static const char *const streams[] = {"attach", "exec", "log", "portforward", "proxy", NULL};
    for (const char *const *name = streams; *subresource && *name; name++)
        if (!strcmp(subresource, *name))
            return true;
    return false;
}

/* request->verb is not set for a request that was refused early. */
static const char *verb_of(const struct http_request *request)
{
    static const char *const names[] = {[API_GET] = "GET",       [API_LIST] = "LIST",
                                        [API_WATCH] = "WATCH",   [API_CREATE] = "POST",
                                        [API_UPDATE] = "PUT",    [API_PATCH] = "PATCH",
                                        [API_DELETE] = "DELETE", [API_DELETE_COLLECTION] = "DELETE"};
    enum api_verb verb;
    if (is_connect(request->route.subresource))
        return "CONNECT";
    if (!route_verb(&request->route, request->method, request->query.watch, &verb))
        return NO_VERB;
    return verb == API_PATCH && strstr(request->content_type, "/apply-patch+") ? "APPLY" : names[verb];
}

static void describe_resource(struct request_sample *sample, const struct http_request *request)
{
    const struct route *route = &request->route;
    const char *verb = verb_of(request);
    sample->labels[REQUEST_VERB] = verb;
    sample->labels[REQUEST_SCOPE] = *route->name || !strcmp(verb, "POST") ? "resource"
                                    : *route->namespace                   ? "namespace"
                                                                          : "cluster";
    sample->labels[REQUEST_DRY_RUN] = request->query.dry_run ? "All" : "";
    if (!strcmp(verb, "WATCH"))
        sample->duration_us = -1;
    /* Resource metrics are measured for a second. */
    sample->in_sli = !request->elsewhere && !request->final_known && strcmp(verb, "CONNECT") != 0 &&
                     !(request->kind && http_usage_handles(request));
    if (!request->kind)
        return;
    sample->labels[REQUEST_GROUP] = route->group;
    sample->labels[REQUEST_VERSION] = route->version;
    sample->labels[REQUEST_RESOURCE] = route->resource;
    if (*route->subresource && schema_subresource_find(request->kind, route->subresource))
        sample->labels[REQUEST_SUBRESOURCE] = route->subresource;
}

/* The paths that kube-apiserver counts as reads; NULL for others. Some of katena's own wait for minutes. */
static const char *path_of(const struct route *route)
{
    switch (route->what) {
    case ROUTE_HEALTH:
        return *route->name == 'h' ? "/healthz" : *route->name == 'l' ? "/livez" : "/readyz";
    case ROUTE_VERSION:
        return "/version";
    case ROUTE_API_VERSIONS:
        return "/api";
    case ROUTE_GROUPS:
        return "/apis";
    default:
        return NULL;
    }
}

void metrics_count(struct http_request *request)
{
    if (request->to_kubelet || !request->status)
        return;
    struct request_sample sample = {.code = request->status,
                                    .duration_us = clock_mono_us() - request->started_us,
                                    .terminated = request->err.code == ERR_TOO_MANY};
    bool is_resource = request->route.what == ROUTE_RESOURCE;
    if (is_resource) {
        describe_resource(&sample, request);
    } else {
        const char *path = strcmp(request->method, "GET") == 0 ? path_of(&request->route) : NULL;
        sample.labels[REQUEST_VERB] = path ? "GET" : NO_VERB;
        sample.labels[REQUEST_SUBRESOURCE] = path;
        sample.in_sli = path;
    }
    request_metrics_record(request->http->metrics.requests, &sample);
    request_classes_record(&request->http->metrics.classes,
                           is_resource ? (unsigned)request->verb : REQUEST_CLASSES_OTHER, sample.code,
                           sample.duration_us);
}

/* ---- scrapes ---- */

static void put_gauge(struct buf *out, const struct metric *gauge, const char *const *values, unsigned value)
{
    metric_put_header(out, gauge);
    metric_put(out, gauge, values, value);
}

void metrics_write(struct api_http *http, struct buf *out)
{
    const struct state_store_ops *ops = ledger_store_ops(http->server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(http->server->ledger));
    unsigned long long head_rv = ops->snapshot_rv(snapshot); /* too large for a double */
    ops->snapshot_end(snapshot);
    pthread_mutex_lock(&http->lock);
    unsigned stream_count = http->stream_count, connection_count = http->connection_count;
    pthread_mutex_unlock(&http->lock);
    put_gauge(out, &watchers, NULL, stream_count);
    put_gauge(out, &connections, NULL, connection_count);
    buf_printf(out,
               "# HELP katena_chain_head_resource_version resourceVersion of the newest block.\n"
               "# TYPE katena_chain_head_resource_version gauge\n"
               "katena_chain_head_resource_version %llu\n",
               head_rv);
}

void api_http_on_metrics(struct api_http *http, api_metrics_fn fn, void *arg)
{
    pthread_mutex_lock(&http->metrics.components_lock);
    http->metrics.components = fn;
    http->metrics.components_arg = arg;
    pthread_mutex_unlock(&http->metrics.components_lock);
}

void metrics_components(struct api_http *http, enum api_metrics_endpoint endpoint, struct buf *out)
{
    struct metrics *metrics = &http->metrics;
    pthread_mutex_lock(&metrics->components_lock);
    if (metrics->components)
        metrics->components(metrics->components_arg, endpoint, out);
    pthread_mutex_unlock(&metrics->components_lock);
    put_gauge(out, &build_info,
              METRIC_LABELS(VERSION_BUILD_DATE, VERSION_COMPILER, VERSION_COMMIT, VERSION_TREE_STATE,
                            KUBERNETES_VERSION, "", KUBERNETES_MAJOR, KUBERNETES_MINOR, VERSION_PLATFORM),
              1);
    metrics_process(out);
}
