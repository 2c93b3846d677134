/* The kubelet's /metrics/probes; see metrics.h. The series of a pod end with it. */
#include "kubelet/metrics/metrics.h"

#include "kubelet/kubelet_internal.h"

#define PROBE "container namespace pod probe_type"

static const struct metric totals =
    METRIC("prober_probe_total", "counter", PROBE " pod_uid result", "Probes of a container, by result.");
static const struct metric durations =
    METRIC("prober_probe_duration_seconds", "histogram", PROBE, "Duration of the probes of a container.");

REQUIRES(pod_locks)
static void put_probe(struct buf *of_totals, struct buf *of_durations, const struct kubelet_probe *probe)
{
    static const char *const types[PROBE_KINDS] = {"Startup", "Liveness", "Readiness"};
    static const char *const results[PROBE_RESULTS] = {"successful", "failed", "unknown"};
    const struct kubelet_container *c = probe->container;
    bool has_run = false;
    for (size_t i = 0; i < PROBE_RESULTS; i++) {
        if (!probe->results[i])
            continue;
        has_run = true;
        metric_put(of_totals, &totals,
                   METRIC_LABELS(c->name, c->pod->namespace, c->pod->name, types[probe->kind], c->pod->uid,
                                 results[i]),
                   (double)probe->results[i]);
    }
    if (has_run)
        metric_put_histogram(of_durations, &durations,
                             METRIC_LABELS(c->name, c->pod->namespace, c->pod->name, types[probe->kind]),
                             &probe->durations);
}

void probe_metrics_put(struct kubelet *k, struct buf *out)
{
    buf_auto struct buf of_durations = BUF_INIT;
    metric_put_header(out, &totals);
    metric_put_header(&of_durations, &durations);
    kubelet_lock(k);
    for (struct kubelet_pod *pod = k->pods; pod; pod = pod->next) {
        pod_lock(pod);
        bool exists = !pod->gone && !pod->vanish_due_us; /* else another pod may have its name */
        for (size_t i = 0; exists && i < pod->container_count; i++)
            for (size_t kind = 0; kind < PROBE_KINDS; kind++)
                put_probe(out, &of_durations, &pod->containers[i]->probes[kind]);
        pod_unlock(pod);
    }
    kubelet_unlock(k);
    buf_append(out, of_durations.data, of_durations.len);
}
