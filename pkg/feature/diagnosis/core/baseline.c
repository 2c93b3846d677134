/* See baseline.h. */
#include "diagnosis/core/baseline.h"

#include "base/mem.h"
#include "codec/json.h"

#include <math.h>
#include <sys/param.h>

#define NOW_SAMPLES 5
#define STALE_STEPS 3
#define USUAL_MIN_S 7200
#define DEVIATIONS 3
#define RISE_MIN_STEPS 6
#define RISE_PAUSE_STEPS 3 /* allocators grow in steps */
#define RISE_PARTS 3

struct sample {
    int64_t value, time_us;
};

/* The measured points, the caller's. */
static struct sample *samples_of(struct baseline_series series, size_t *count)
{
    struct sample *samples = mem_calloc(series.count + 1, sizeof(*samples));
    *count = 0;
    for (size_t i = 0; i < series.count; i++)
        if (!isnan(series.values[i]))
            samples[(*count)++] = (struct sample){(int64_t)series.values[i],
                                                  (series.start_s + (int64_t)i * series.step_s) * 1000000};
    return samples;
}

static int by_value(const void *a, const void *b)
{
    const struct sample *x = a, *y = b;
    return (x->value > y->value) - (x->value < y->value);
}

static int64_t median(const struct sample *samples, size_t count)
{
    mem_auto struct sample *sorted = mem_dup(samples, count * sizeof(*samples));
    qsort(sorted, count, sizeof(*sorted), by_value);
    return sorted[(count - 1) / 2].value;
}

static void add_usual(json_t *summary, struct baseline_series day)
{
    size_t count;
    mem_auto struct sample *samples = samples_of(day, &count);
    if ((int64_t)count * day.step_s < USUAL_MIN_S)
        return;
    int64_t usual = median(samples, count);
    for (size_t i = 0; i < count; i++)
        samples[i].value = llabs(samples[i].value - usual);
    json_set_int(summary, "usualMax", usual + DEVIATIONS * median(samples, count));
}

static void add_level(json_t *summary, const struct sample *samples, size_t count)
{
    size_t recent = MIN(count, NOW_SAMPLES), first = count - recent;
    if (recent < NOW_SAMPLES - 1)
        return;
    int64_t now = median(samples + first, recent);
    while (samples[first].value < now / 2)
        first++;
    while (first && samples[first - 1].value >= now / 2)
        first--;
    json_set_int(summary, "now", now);
    json_set_int(summary, "since", samples[first].time_us);
}

/* Each third has at least half of its share of the growth, unlike in a jump or a warm-up that levels off. */
static bool is_steady(const struct sample *rise, size_t steps)
{
    int64_t growth = rise[steps].value - rise[0].value;
    for (size_t part = 0; part < RISE_PARTS; part++)
        if (rise[steps * (part + 1) / RISE_PARTS].value - rise[steps * part / RISE_PARTS].value <=
            growth / RISE_PARTS / 2)
            return false;
    for (size_t i = 0; i < steps; i++)
        if (rise[i].value - rise[i + 1].value > growth / 4)
            return false; /* a garbage collection, or a restart */
    return rise[1].value > rise[0].value &&
           rise[steps].value > rise[steps - MAX(RISE_PAUSE_STEPS, steps / 10)].value;
}

/* A rise to a level that the series has had before is a cycle. */
static void add_rise(json_t *summary, const struct sample *samples, size_t count)
{
    for (size_t first = 0; first + RISE_MIN_STEPS < count && samples[first].value < samples[count - 1].value;
         first++)
        if (is_steady(samples + first, count - 1 - first)) {
            json_set_int(summary, "risingSince", samples[first].time_us);
            json_set_int(summary, "risingFrom", samples[first].value);
            return;
        }
}

json_t *baseline_summarize(struct baseline_series hour, struct baseline_series day)
{
    size_t count;
    mem_auto struct sample *samples = samples_of(hour, &count);
    if (!count || samples[count - 1].time_us / 1000000 <
                      hour.start_s + ((int64_t)hour.count - STALE_STEPS) * hour.step_s)
        return NULL;
    json_t *summary = json_object();
    json_set_int(summary, "last", samples[count - 1].value);
    add_level(summary, samples, count);
    add_usual(summary, day);
    add_rise(summary, samples, count);
    return summary;
}

int64_t baseline_total(struct baseline_series rate)
{
    int64_t total = 0;
    for (size_t i = 0; i < rate.count; i++)
        total += isnan(rate.values[i]) ? 0 : (int64_t)rate.values[i] * rate.step_s;
    return total;
}

int64_t baseline_growth(struct baseline_series series)
{
    size_t count;
    mem_auto struct sample *samples = samples_of(series, &count);
    int64_t growth = 0;
    for (size_t i = 0; i < count; i++)
        growth = MAX(growth, samples[count - 1].value - samples[i].value);
    return growth;
}
