/*
 * See request_metrics.h. Recording is a lookup in a hash table, and formats nothing. A scrape formats a copy,
 * so that requests do not wait for it.
 */
#include "http/paths/request_metrics.h"

#include "base/fnv.h"
#include "base/mem.h"
#include "base/metric.h"

#include <pthread.h>
#include <stdio.h>

#define BUCKETS 256
#define LABELS "verb scope group version resource subresource"

static const struct metric
    requests = METRIC("apiserver_request_total", "counter", LABELS " dry_run component code",
                      "Completed HTTP requests."),
    terminations = METRIC("apiserver_request_terminations_total", "counter", LABELS " component code",
                          "Requests that were refused with 429 to protect the server."),
    durations = METRIC("apiserver_request_duration_seconds", "histogram", LABELS " dry_run component",
                       "Time from a request's header to the end of its response, except for watches."),
    sli_durations = METRIC("apiserver_request_sli_duration_seconds", "histogram", LABELS " component",
                           "The same without dry runs and requests that are meant to take long.");

struct code_count {
    int code;
    uint64_t count;
};

struct series {
    struct series *next;
    char *labels[REQUEST_LABELS]; /* never change */
    struct code_count *codes;
    size_t code_count;
    uint64_t terminated;
    bool timed, in_sli; /* whether these have samples: */
    struct metric_histogram duration, sli_duration;
};

struct request_metrics {
    pthread_mutex_t lock;
    struct series *buckets[BUCKETS];
    size_t count;
};

struct request_metrics *request_metrics_new(void)
{
    struct request_metrics *metrics = mem_zalloc(sizeof(*metrics));
    pthread_mutex_init(&metrics->lock, NULL);
    return metrics;
}

void request_metrics_free(struct request_metrics *metrics)
{
    for (size_t i = 0; i < BUCKETS; i++) {
        for (struct series *series = metrics->buckets[i], *next; series; series = next) {
            next = series->next;
            for (size_t k = 0; k < REQUEST_LABELS; k++)
                free(series->labels[k]);
            free(series->codes);
            free(series);
        }
    }
    pthread_mutex_destroy(&metrics->lock);
    free(metrics);
}

static bool has_labels(const struct series *series, const char *const *labels)
{
    for (size_t i = 0; i < REQUEST_LABELS; i++)
        if (strcmp(series->labels[i], labels[i] ?: "") != 0)
            return false;
    return true;
}

/* The link that points to the series, or at which it would be added. */
static struct series **find(struct request_metrics *metrics, const char *const *labels)
{
    uint64_t hash = FNV64_START;
    for (size_t i = 0; i < REQUEST_LABELS; i++)
        hash = fnv64_text(hash, labels[i] ?: "");
    struct series **link = &metrics->buckets[hash % BUCKETS];
    while (*link && !has_labels(*link, labels))
        link = &(*link)->next;
    return link;
}

static struct series *series_for(struct request_metrics *metrics, const char *const *labels)
{
    const char *reduced[REQUEST_LABELS] = {labels[REQUEST_VERB], labels[REQUEST_SCOPE]};
    struct series **link = find(metrics, labels);
    if (!*link && metrics->count >= REQUEST_METRICS_MAX) {
        labels = reduced;
        link = find(metrics, labels);
    }
    if (!*link) {
        *link = mem_zalloc(sizeof(**link));
        for (size_t i = 0; i < REQUEST_LABELS; i++)
            (*link)->labels[i] = mem_strdup(labels[i] ?: "");
        metrics->count++;
    }
    return *link;
}

static void count_code(struct series *series, int code)
{
    size_t i = 0;
    while (i < series->code_count && series->codes[i].code != code)
        i++;
    if (i == series->code_count) {
        series->codes = mem_reallocarray(series->codes, ++series->code_count, sizeof(*series->codes));
        series->codes[i] = (struct code_count){code, 0};
    }
    series->codes[i].count++;
}

void request_metrics_record(struct request_metrics *metrics, const struct request_sample *sample)
{
    pthread_mutex_lock(&metrics->lock);
    struct series *series = series_for(metrics, sample->labels);
    bool dry_run = *series->labels[REQUEST_DRY_RUN]; /* which two of the metrics have no label for */
    count_code(series, sample->code);
    series->terminated += sample->terminated && !dry_run;
    if (sample->duration_us >= 0) {
        series->timed = true;
        metric_histogram_add(&series->duration, sample->duration_us);
    }
    if (sample->duration_us >= 0 && sample->in_sli && !dry_run) {
        series->in_sli = true;
        metric_histogram_add(&series->sli_duration, sample->duration_us);
    }
    pthread_mutex_unlock(&metrics->lock);
}

/* The caller frees the array, and the codes of each. The labels are borrowed. */
static struct series *copy_all(struct request_metrics *metrics, size_t *count)
{
    pthread_mutex_lock(&metrics->lock);
    struct series *copies = mem_calloc(metrics->count + 1, sizeof(*copies));
    *count = 0;
    for (size_t i = 0; i < BUCKETS; i++) {
        for (const struct series *series = metrics->buckets[i]; series; series = series->next) {
            copies[*count] = *series;
            copies[(*count)++].codes = mem_dup(series->codes, series->code_count * sizeof(*series->codes));
        }
    }
    pthread_mutex_unlock(&metrics->lock);
    return copies;
}

static void put_series(struct buf *out, const struct metric *metric, const struct series *series)
{
    const char *values[REQUEST_LABELS + 2];
    char code[16] = "429";
    size_t n = metric == &requests || metric == &durations ? REQUEST_LABELS : REQUEST_DRY_RUN;
    for (size_t i = 0; i < n; i++)
        values[i] = series->labels[i];
    values[n] = *series->labels[REQUEST_SCOPE] ? "apiserver" : "";
    values[n + 1] = code;
    if (metric == &durations && series->timed)
        metric_put_histogram(out, metric, values, &series->duration);
    if (metric == &sli_durations && series->in_sli)
        metric_put_histogram(out, metric, values, &series->sli_duration);
    if (metric == &terminations && series->terminated)
        metric_put(out, metric, values, (double)series->terminated);
    for (size_t i = 0; metric == &requests && i < series->code_count; i++) {
        snprintf(code, sizeof(code), "%d", series->codes[i].code);
        metric_put(out, metric, values, (double)series->codes[i].count);
    }
}

void request_metrics_put(struct request_metrics *metrics, struct buf *out)
{
    static const struct metric *const all[] = {&requests, &terminations, &durations, &sli_durations, NULL};
    size_t count;
    mem_auto struct series *copies = copy_all(metrics, &count);
    for (const struct metric *const *metric = all; *metric; metric++) {
        metric_put_header(out, *metric);
        for (size_t i = 0; i < count; i++)
            put_series(out, *metric, &copies[i]);
    }
    for (size_t i = 0; i < count; i++)
        free(copies[i].codes);
}
