/* The series rest_client_* of an in-process client. Its requests have the verbs and codes of HTTP. */
#include "request/local_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/metric.h"

#include <stdio.h>

#define HOST "in-process"
#define CODES_MAX 16 /* more than the API has for one method; further ones are not counted */

enum method { GET, POST, PUT, PATCH, DELETE, METHODS };
static const char *const method_names[METHODS] = {"GET", "POST", "PUT", "PATCH", "DELETE"};
static const enum method method_of[] = {
    [API_GET] = GET,    [API_LIST] = GET,    [API_WATCH] = GET,     [API_CREATE] = POST,
    [API_UPDATE] = PUT, [API_PATCH] = PATCH, [API_DELETE] = DELETE, [API_DELETE_COLLECTION] = DELETE};

static const struct metric requests = METRIC("rest_client_requests_total", "counter", "code host method",
                                             "Requests to the API server, except for watches."),
                           durations = METRIC("rest_client_request_duration_seconds", "histogram",
                                              "host verb", "Duration of these requests.");

struct method_stats {
    int codes[CODES_MAX]; /* 0: unused */
    uint64_t counts[CODES_MAX];
    struct metric_histogram duration;
};

struct local_metrics {
    pthread_mutex_t lock;
    struct method_stats methods[METHODS];
};

void api_local_client_measure(struct client *client)
{
    struct local_metrics *metrics = mem_zalloc(sizeof(*metrics));
    pthread_mutex_init(&metrics->lock, NULL);
    ((struct local_client *)client)->metrics = metrics;
}

void local_metrics_free(struct local_metrics *metrics)
{
    if (metrics)
        pthread_mutex_destroy(&metrics->lock);
    free(metrics);
}

void local_metrics_record(struct local_metrics *metrics, enum api_verb verb, int code, int64_t began_us)
{
    if (!metrics)
        return;
    int64_t duration_us = clock_mono_us() - began_us;
    struct method_stats *stats = &metrics->methods[method_of[verb]];
    size_t i = 0;
    pthread_mutex_lock(&metrics->lock);
    while (i < CODES_MAX && stats->codes[i] && stats->codes[i] != code)
        i++;
    if (i < CODES_MAX) {
        stats->codes[i] = code;
        stats->counts[i]++;
    }
    metric_histogram_add(&stats->duration, duration_us);
    pthread_mutex_unlock(&metrics->lock);
}

void api_local_client_metrics(struct client *client, struct buf *out)
{
    struct local_metrics *metrics = ((struct local_client *)client)->metrics;
    pthread_mutex_lock(&metrics->lock);
    metric_put_header(out, &requests);
    for (size_t method = 0; method < METHODS; method++) {
        const struct method_stats *stats = &metrics->methods[method];
        for (size_t i = 0; i < CODES_MAX && stats->codes[i]; i++) {
            char code[16];
            snprintf(code, sizeof(code), "%d", stats->codes[i]);
            metric_put(out, &requests, METRIC_LABELS(code, HOST, method_names[method]),
                       (double)stats->counts[i]);
        }
    }
    metric_put_header(out, &durations);
    for (size_t method = 0; method < METHODS; method++)
        metric_put_histogram(out, &durations, METRIC_LABELS(HOST, method_names[method]),
                             &metrics->methods[method].duration);
    pthread_mutex_unlock(&metrics->lock);
}
