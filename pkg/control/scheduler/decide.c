/* See decide.h. */
#include "scheduler/decide_internal.h"

#include "base/buf.h"
#include "base/mem.h"
#include "codec/json.h"
#include "helpers/node_features.h"

#include <stdlib.h>
#include <string.h>

#define ENOUGH_MIN 100

static int compare_texts(const void *x, const void *y)
{
    return strcmp(*(char *const *)x, *(char *const *)y);
}

/* The reasons are sorted as texts, numbers included. */
void sched_append_reasons(struct buf *out, const json_t *reasons, size_t nodes)
{
    size_t n = 0;
    mem_auto char **lines = mem_calloc(json_object_size(reasons), sizeof(char *));
    const char *text;
    json_t *value;
    json_object_foreach((json_t *)reasons, text, value) lines[n++] =
        mem_printf("%lld %s", (long long)json_integer_value(value), text);
    qsort(lines, n, sizeof(char *), compare_texts);
    buf_printf(out, "0/%zu nodes are available: ", nodes);
    for (size_t i = 0; i < n; i++) {
        buf_printf(out, "%s%s", i ? ", " : "", lines[i]);
        free(lines[i]);
    }
    buf_putc(out, '.');
}

static void refuse(struct sched_decision *out, const struct sched_attempt *attempt, const json_t *reasons,
                   const enum sched_fit *fits)
{
    struct buf text = BUF_INIT;
    sched_append_reasons(&text, reasons, attempt->model->node_count);
    mem_auto char *preemption = sched_preempt(out, attempt, fits);
    /* Kubernetes looks for resource claims to take back before pods, and says so. */
    if (preemption)
        buf_printf(&text, " no new claims to deallocate, preemption: %s", preemption);
    out->message = buf_steal(&text);
}

/* The node of that name, which may be NULL, if the pod fits there. */
static const struct sched_node *named_fits(const struct sched_attempt *attempt, const char *name)
{
    const struct sched_node *node = name ? sched_model_node(attempt->model, name) : NULL;
    json_auto_t *unused = node ? json_object() : NULL;
    return node && sched_fit(attempt, node, unused) == SCHED_FITS ? node : NULL;
}

/* Among how many nodes that fit the best is chosen. As in Kubernetes it is half of a small cluster, a tenth
 * of 5,000 nodes, and a twentieth at least. */
static size_t enough_of(size_t nodes)
{
    size_t percent = nodes / 125 < 45 ? 50 - nodes / 125 : 5, enough = nodes * percent / 100;
    return enough > ENOUGH_MIN ? enough : ENOUGH_MIN;
}

static size_t common_divisor(size_t a, size_t b)
{
    while (b) {
        size_t rest = a % b;
        a = b;
        b = rest;
    }
    return a;
}

/* A step that comes to each node once, and to all parts of the list soon: neighbours by name often share a
 * zone. */
static size_t stride_of(size_t nodes)
{
    size_t stride = nodes * 618 / 1000;
    while (common_divisor(stride, nodes) != 1)
        stride++;
    return stride;
}

static void decide(struct sched_decision *out, const struct sched_attempt *attempt)
{
    const struct sched_model *model = attempt->model;
    /* The node where room was made for the pod is tried first. */
    out->node = named_fits(attempt, json_str(attempt->pod, "status", "nominatedNodeName"))
                    ?: named_fits(attempt, sched_node_named(attempt->pod));
    if (out->node)
        return;
    size_t count = model->node_count, enough = enough_of(count), stride = stride_of(count), n = 0;
    json_auto_t *reasons = json_object();
    mem_auto enum sched_fit *fits = mem_calloc(count, sizeof(*fits));
    mem_auto const struct sched_node **fitting = mem_calloc(enough, sizeof(struct sched_node *));
    size_t at = (sched_digest(attempt->facts->uid) >> 8) % count;
    for (size_t tried = 0; tried < count && n < enough; tried++) {
        fits[at] = sched_fit(attempt, model->nodes[at], reasons);
        if (fits[at] == SCHED_FITS)
            fitting[n++] = model->nodes[at];
        at = at + stride < count ? at + stride : at + stride - count;
    }
    if (n > 0)
        out->node = sched_best(attempt, fitting, n);
    else
        refuse(out, attempt, reasons, fits);
}

static void attempt_begin(struct sched_attempt *attempt, const struct sched_model *model, const json_t *pod)
{
    *attempt = (struct sched_attempt){
        .model = model, .pod = pod, .facts = sched_pod_new(pod), .needs = needs_of(pod)};
    sched_domains_trim(model->domains);
    sched_choice_load(&attempt->choice, model, pod);
    attempt->topology = sched_topology_new(attempt);
}

static void attempt_end(struct sched_attempt *attempt)
{
    sched_topology_free(attempt->topology);
    sched_choice_free(&attempt->choice);
    sched_pod_free(attempt->facts);
}

void sched_decide(struct sched_decision *out, const struct sched_model *model, const json_t *pod,
                  const struct sched_claims *claims)
{
    sched_decide_with(out, model, pod, claims, NULL);
}

void sched_decide_with(struct sched_decision *out, const struct sched_model *model, const json_t *pod,
                       const struct sched_claims *claims, struct sched_devices *devices)
{
    *out = (struct sched_decision){0};
    if (model->node_count == 0) {
        out->message = mem_strdup("no nodes available to schedule pods");
        out->nominated = "";
        return;
    }
    if (claims && claims->refusal) {
        out->message =
            mem_printf("0/%zu nodes are available: %s. not found", model->node_count, claims->refusal);
        out->nominated = "";
        return;
    }
    if (sched_devices_refusal(devices)) {
        out->message =
            mem_printf("0/%zu nodes are available: %s.", model->node_count, sched_devices_refusal(devices));
        out->nominated = "";
        return;
    }
    struct sched_attempt attempt;
    attempt_begin(&attempt, model, pod);
    attempt.claims = claims;
    attempt.devices = devices;
    decide(out, &attempt);
    attempt_end(&attempt);
}

size_t sched_rank(const struct sched_node **out, size_t max, const struct sched_model *model,
                  const json_t *pod, const struct sched_claims *claims, struct sched_devices *devices)
{
    json_auto_t *reasons = json_object();
    mem_auto const struct sched_node **rest = mem_calloc(model->node_count, sizeof(struct sched_node *));
    size_t left = 0, count = 0;
    struct sched_attempt attempt;
    attempt_begin(&attempt, model, pod);
    attempt.claims = claims;
    attempt.devices = devices;
    for (size_t i = 0; i < model->node_count; i++)
        if (sched_fit(&attempt, model->nodes[i], reasons) == SCHED_FITS)
            rest[left++] = model->nodes[i];
    for (; left && count < max; count++) {
        out[count] = sched_best(&attempt, rest, left);
        size_t at = 0;
        while (rest[at] != out[count])
            at++;
        rest[at] = rest[--left];
    }
    attempt_end(&attempt);
    return count;
}

json_t *sched_fitting(const struct sched_model *model, const json_t *pod)
{
    json_auto_t *reasons = json_object();
    json_t *names = json_object();
    struct sched_attempt attempt;
    attempt_begin(&attempt, model, pod);
    for (size_t i = 0; i < model->node_count; i++)
        if (sched_fit(&attempt, model->nodes[i], reasons) == SCHED_FITS)
            json_object_set_new(names, model->nodes[i]->name, json_true());
    attempt_end(&attempt);
    return names;
}
