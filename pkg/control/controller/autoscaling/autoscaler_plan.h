/*
 * Computes the desired replicas of a HorizontalPodAutoscaler. Pure, and exact: ratios are fractions.
 *
 *     autoscaler_samples.c    the API path of a metric, and parsing the response
 *     autoscaler_metric.c     the desired replicas for one metric
 *     autoscaler_behavior.c   how much of that change is allowed now
 *     autoscaler_plan.c       all metrics together, and the status
 */
#ifndef KATENA_CONTROLLER_AUTOSCALER_PLAN_H
#define KATENA_CONTROLLER_AUTOSCALER_PLAN_H

#include "base/buf.h"
#include "base/err.h"
#include "object/kind_set.h"

#include <jansson.h>

struct autoscaler_view {
    const json_t *autoscaler, *scale, *pods;
    const json_t *answers; /* for each metric what its API said, or a text: why it said nothing */
    json_t *history;       /* of this autoscaler: an object, empty at first, that the functions below keep */
    int64_t now_us;        /* wall clock */
    int64_t mono_us;       /* the history's clock */
};

struct autoscaler_plan {
    const json_t *before; /* the autoscaler; borrowed */
    json_t *status;
    json_t *warnings; /* [reason, message] of each event */
    bool rescale;
    int64_t replicas;
    struct buf reason; /* of the rescaling */
    int64_t now_us;
};

/* A plan that changes nothing. */
void autoscaler_plan_init(struct autoscaler_plan *plan, const struct autoscaler_view *view);
void autoscaler_plan_free(struct autoscaler_plan *plan);

/* What the scale alone decides, without pods and answers. False: the metrics have the word. */
bool autoscaler_plan_bounds(struct autoscaler_plan *plan, const struct autoscaler_view *view);
void autoscaler_plan_metrics(struct autoscaler_plan *plan, const struct autoscaler_view *view);
/* The scale was set as planned. */
void autoscaler_plan_done(struct autoscaler_plan *plan, const struct autoscaler_view *view);

void autoscaler_condition(struct autoscaler_plan *plan, const char *type, bool holds, const char *reason,
                          const char *format, ...) __attribute__((format(printf, 5, 6)));
void autoscaler_warn(struct autoscaler_plan *plan, const char *reason, const char *message);

/* Whether a status is worth a block. Readings differ nearly always: they count from a twentieth of their
 * target on. */
bool autoscaler_status_is_news(const json_t *autoscaler, const json_t *status);

/* Appends the path and query at which the API has a metric. */
int autoscaler_path(struct buf *out, const struct autoscaler_view *view, const json_t *metric,
                    const struct kind_set *kinds, struct err *err);

/* ---- between the files above ---- */

/* Of each pod in an answer, by name: {"milli", "since": when its measuring began}. The caller's. */
json_t *autoscaler__samples(const json_t *metric, const json_t *answer, const char *namespace);
/* All values of an answer together, in thousandths. */
int64_t autoscaler__total(const json_t *answer);
/* A quantity in thousandths, not below zero, or a percentage as it is. */
int64_t autoscaler__amount(const json_t *value);

/* The replicas that the metric at an index asks for. Its reading is put into current. */
int autoscaler__propose(const struct autoscaler_view *view, size_t index, int64_t *replicas, json_t *current,
                        struct err *err);

/* What comes of a proposal by windows, policies and bounds; sets the conditions that say so. */
int64_t autoscaler__pace(struct autoscaler_plan *plan, const struct autoscaler_view *view, int64_t proposed);
/* Adds to a list of the history: "proposals", or "changes" of the replicas. */
void autoscaler__remember(const struct autoscaler_view *view, const char *list, int64_t value);

#endif
