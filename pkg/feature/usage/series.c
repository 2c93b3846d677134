/* See series.h. */
#include "usage/series.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <math.h>

#define VALUE_MAX 1e18f /* fits a JSON integer */

static const char *const metric_names[USAGE_METRICS] = {
    "cpu", "memory", "diskUsed", "diskRead", "diskWrite", "networkReceive", "networkTransmit"};

struct usage_window usage_window_last(int64_t span_s, int64_t now_s)
{
    span_s = span_s < 0 ? 0 : span_s > USAGE_COARSE_SPAN_S ? USAGE_COARSE_SPAN_S : span_s;
    int64_t step_s = span_s <= USAGE_FINE_SPAN_S ? USAGE_FINE_STEP_S : USAGE_COARSE_STEP_S;
    int64_t steps = span_s / step_s;
    return (struct usage_window){(now_s / step_s - steps) * step_s, step_s, (size_t)steps + 1};
}

struct usage_series usage_series_new(const char *node, const char *namespace, const char *pod,
                                     const char *uid, size_t points)
{
    struct usage_series series = {.node = mem_strdup(node),
                                  .namespace = mem_strdup(namespace),
                                  .pod = mem_strdup(pod),
                                  .uid = mem_strdup(uid)};
    for (size_t m = 0; m < USAGE_METRICS; m++) {
        series.values[m] = mem_calloc(points, sizeof(float));
        for (size_t i = 0; i < points; i++)
            series.values[m][i] = NAN;
    }
    return series;
}

void usage_series_free(struct usage_series *series)
{
    free(series->node);
    free(series->namespace);
    free(series->pod);
    free(series->uid);
    for (size_t m = 0; m < USAGE_METRICS; m++)
        free(series->values[m]);
}

void usage_result_add(struct usage_result *result, struct usage_series series)
{
    result->series = mem_reallocarray(result->series, result->count + 1, sizeof(series));
    result->series[result->count++] = series;
}

void usage_result_free(struct usage_result *result)
{
    for (size_t i = 0; i < result->count; i++)
        usage_series_free(&result->series[i]);
    for (size_t i = 0; i < result->source_count; i++)
        free(result->sources[i].node);
    free(result->series);
    free(result->sources);
    *result = (struct usage_result){0};
}

char *usage_owner_of(const json_t *object)
{
    const json_t *reference = kube_controller(object);
    const char *kind = json_str_or_empty(reference, "kind"), *name = json_str_or_empty(reference, "name");
    /* The API does not limit the length of a reference. */
    return reference ? mem_printf("%.63s/%.253s", kind, name) : NULL;
}

float usage_add(float a, float b)
{
    return isnan(a) ? b : isnan(b) ? a : a + b;
}

json_t *usage_series_to_json(const struct usage_series *series, size_t points)
{
    json_t *json = json_pack("{ss ss ss ss}", "node", series->node, "namespace", series->namespace, "pod",
                             series->pod, "uid", series->uid);
    for (size_t m = 0; m < USAGE_METRICS; m++) {
        json_t *values = json_array_ensure(json, metric_names[m]);
        for (const float *v = series->values[m]; v < series->values[m] + points; v++)
            json_array_append_new(values, *v < VALUE_MAX ? json_integer(llroundf(*v)) : json_null());
    }
    return json;
}

struct usage_series usage_series_from_json(const json_t *json, size_t points)
{
    struct usage_series series =
        usage_series_new(json_str_or_empty(json, "node"), json_str_or_empty(json, "namespace"),
                         json_str_or_empty(json, "pod"), json_str_or_empty(json, "uid"), points);
    for (size_t m = 0; m < USAGE_METRICS; m++) {
        const json_t *values = json_object_get(json, metric_names[m]);
        for (size_t i = 0; i < points; i++)
            if (json_is_integer(json_array_get(values, i)))
                series.values[m][i] = (float)json_integer_value(json_array_get(values, i));
    }
    return series;
}

json_t *usage_source_to_json(const struct usage_source *s)
{
    static const char *const states[] = {"ok", "unreachable", "unsupported"};
    return json_pack("{ss ss sI sb s{sI sI sI}}", "node", s->node, "state", states[s->state], "since",
                     (json_int_t)s->since_s, "truncated", s->truncated, "capacity", "cpu", (json_int_t)s->cpu,
                     "memory", (json_int_t)s->memory, "diskUsed", (json_int_t)s->disk);
}

void usage_source_from_json(struct usage_source *source, const json_t *json)
{
    source->since_s = json_int_or(0, json, "since");
    source->truncated = json_bool_at(json, "truncated");
    source->cpu = json_int_or(0, json, "capacity", "cpu");
    source->memory = json_int_or(0, json, "capacity", "memory");
    source->disk = json_int_or(0, json, "capacity", "diskUsed");
}

json_t *usage_query_to_json(const struct usage_query *q)
{
    return json_pack("{si sI sI sI ss* ss* ss* sI}", "subject", (int)q->subject, "start",
                     (json_int_t)q->window.start_s, "step", (json_int_t)q->window.step_s, "points",
                     (json_int_t)q->window.points, "namespace", q->namespace, "pod", q->pod, "owner",
                     q->owner, "notBefore", (json_int_t)q->not_before_s);
}

bool usage_query_from_json(struct usage_query *out, const json_t *json)
{
    int64_t subject = json_int_or(-1, json, "subject"), start_s = json_int_or(0, json, "start");
    int64_t step_s = json_int_or(0, json, "step"), points = json_int_or(0, json, "points");
    *out = (struct usage_query){.subject = (enum usage_subject)subject,
                                .window = {start_s, step_s, (size_t)points},
                                .namespace = json_str(json, "namespace"),
                                .pod = json_str(json, "pod"),
                                .owner = json_str(json, "owner"),
                                .not_before_s = json_int_or(0, json, "notBefore")};
    return subject >= USAGE_OF_NODES && subject <= USAGE_OF_POD_SUM &&
           (step_s == USAGE_FINE_STEP_S || step_s == USAGE_COARSE_STEP_S) && start_s % step_s == 0 &&
           points > 0 && points <= USAGE_FINE_SPAN_S / USAGE_FINE_STEP_S + 1;
}
