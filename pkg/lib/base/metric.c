/* See metric.h. */
#include "base/metric.h"

#include "base/mem.h"

#include <pthread.h>
#include <stdio.h>

struct metric_series {
    struct metric_series *next;
    char *labels; /* as they are written, without the braces */
    uint64_t count;
    struct metric_histogram histogram;
};

static const int bounds_us[METRIC_BOUNDS] = {
    500,     1000,    2500,    5000,     10000,    25000,    50000,     100000,    250000,   500000,
    1000000, 2500000, 5000000, 10000000, 30000000, 60000000, 120000000, 300000000, 600000000};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the series of all metrics */

void metric_histogram_add(struct metric_histogram *histogram, int64_t duration_us)
{
    size_t i = 0;
    while (i < METRIC_BOUNDS && duration_us > bounds_us[i])
        i++;
    histogram->counts[i]++;
    histogram->sum_us += duration_us;
}

uint64_t metric_histogram_count(const struct metric_histogram *histogram)
{
    uint64_t count = 0;
    for (size_t i = 0; i <= METRIC_BOUNDS; i++)
        count += histogram->counts[i];
    return count;
}

static void put_escaped(struct buf *out, const char *text)
{
    for (;;) {
        size_t plain = strcspn(text, "\\\"\n");
        buf_append(out, text, plain);
        if (!text[plain])
            return;
        buf_printf(out, "\\%c", text[plain] == '\n' ? 'n' : text[plain]);
        text += plain + 1;
    }
}

/* The caller frees it. */
static char *format_labels(const struct metric *metric, const char *const *values)
{
    buf_auto struct buf text = BUF_INIT;
    for (const char *name = metric->labels; *name; values++) {
        size_t len = strcspn(name, " ");
        buf_printf(&text, "%s%.*s=\"", text.len ? "," : "", (int)len, name);
        put_escaped(&text, *values);
        buf_putc(&text, '"');
        name += len + (name[len] == ' ');
    }
    return mem_strdup(buf_str(&text));
}

static void put_sample(struct buf *out, const char *name, const char *suffix, const char *labels,
                       double value)
{
    buf_printf(out, "%s%s%s%s%s %.15g\n", name, suffix, *labels ? "{" : "", labels, *labels ? "}" : "",
               value);
}

static void put_histogram(struct buf *out, const char *name, const char *labels,
                          const struct metric_histogram *histogram)
{
    unsigned long long count = 0;
    for (size_t i = 0; i <= METRIC_BOUNDS; i++) {
        char bound[16] = "+Inf";
        if (i < METRIC_BOUNDS)
            snprintf(bound, sizeof(bound), "%g", bounds_us[i] / 1e6);
        count += histogram->counts[i];
        buf_printf(out, "%s_bucket{%s%sle=\"%s\"} %llu\n", name, labels, *labels ? "," : "", bound, count);
    }
    put_sample(out, name, "_sum", labels, (double)histogram->sum_us / 1e6);
    put_sample(out, name, "_count", labels, (double)count);
}

/* The lock is held. */
static struct metric_series *series_for(struct metric *metric, const char *labels)
{
    struct metric_series **at = &metric->series;
    while (*at && strcmp((*at)->labels, labels) != 0)
        at = &(*at)->next;
    if (!*at) {
        *at = mem_zalloc(sizeof(**at));
        (*at)->labels = mem_strdup(labels);
    }
    return *at;
}

void metric_count(struct metric *counter, const char *const *values)
{
    mem_auto char *labels = format_labels(counter, values);
    pthread_mutex_lock(&lock);
    series_for(counter, labels)->count++;
    pthread_mutex_unlock(&lock);
}

void metric_observe(struct metric *histogram, const char *const *values, int64_t duration_us)
{
    mem_auto char *labels = format_labels(histogram, values);
    pthread_mutex_lock(&lock);
    metric_histogram_add(&series_for(histogram, labels)->histogram, duration_us);
    pthread_mutex_unlock(&lock);
}

void metric_put_recorded(struct buf *out, const struct metric *metric)
{
    bool is_histogram = !strcmp(metric->type, "histogram");
    metric_put_header(out, metric);
    pthread_mutex_lock(&lock);
    for (const struct metric_series *series = metric->series; series; series = series->next) {
        if (is_histogram)
            put_histogram(out, metric->name, series->labels, &series->histogram);
        else
            put_sample(out, metric->name, "", series->labels, (double)series->count);
    }
    pthread_mutex_unlock(&lock);
}

void metric_put_header(struct buf *out, const struct metric *metric)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", metric->name, metric->help, metric->name, metric->type);
}

void metric_put(struct buf *out, const struct metric *metric, const char *const *values, double value)
{
    mem_auto char *labels = format_labels(metric, values);
    put_sample(out, metric->name, "", labels, value);
}

void metric_put_histogram(struct buf *out, const struct metric *metric, const char *const *values,
                          const struct metric_histogram *histogram)
{
    mem_auto char *labels = format_labels(metric, values);
    put_histogram(out, metric->name, labels, histogram);
}
