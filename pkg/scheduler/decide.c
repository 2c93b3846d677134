/* See decide.h. */
#include "scheduler/decide_internal.h"

#include "base/buf.h"
#include "base/mem.h"
#include "client/needs.h"
#include "codec/json.h"

#include <stdlib.h>
#include <string.h>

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

/* The node where room was made for the pod is tried first. */
static const struct sched_node *nominated_fits(const struct sched_attempt *attempt)
{
    json_auto_t *unused = json_object();
    const char *name = json_str_or_empty(attempt->pod, "status", "nominatedNodeName");
    const struct sched_node *node = *name ? sched_model_node(attempt->model, name) : NULL;
    return node && sched_fit(attempt, node, unused) == SCHED_FITS ? node : NULL;
}

static void decide(struct sched_decision *out, const struct sched_attempt *attempt)
{
    const struct sched_model *model = attempt->model;
    if ((out->node = nominated_fits(attempt)))
        return;
    json_auto_t *reasons = json_object();
    mem_auto enum sched_fit *fits = mem_calloc(model->node_count, sizeof(*fits));
    mem_auto const struct sched_node **fitting = mem_calloc(model->node_count, sizeof(struct sched_node *));
    size_t n = 0;
    for (size_t i = 0; i < model->node_count; i++) {
        fits[i] = sched_fit(attempt, model->nodes[i], reasons);
        if (fits[i] == SCHED_FITS)
            fitting[n++] = model->nodes[i];
    }
    if (n > 0)
        out->node = sched_best(attempt, fitting, n);
    else
        refuse(out, attempt, reasons, fits);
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
    struct sched_attempt attempt = {.model = model,
                                    .pod = pod,
                                    .facts = sched_pod_new(pod),
                                    .needs = needs_of(pod),
                                    .claims = claims,
                                    .devices = devices,
                                    .topology = sched_topology_new(model, pod)};
    decide(out, &attempt);
    sched_topology_free(attempt.topology);
    sched_pod_free(attempt.facts);
}

json_t *sched_fitting(const struct sched_model *model, const json_t *pod)
{
    json_auto_t *reasons = json_object();
    json_t *names = json_object();
    struct sched_attempt attempt = {.model = model,
                                    .pod = pod,
                                    .facts = sched_pod_new(pod),
                                    .needs = needs_of(pod),
                                    .topology = sched_topology_new(model, pod)};
    for (size_t i = 0; i < model->node_count; i++)
        if (sched_fit(&attempt, model->nodes[i], reasons) == SCHED_FITS)
            json_object_set_new(names, model->nodes[i]->name, json_true());
    sched_topology_free(attempt.topology);
    sched_pod_free(attempt.facts);
    return names;
}
