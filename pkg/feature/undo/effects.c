/*
 * Selects the writes that controllers have made because of a change, and that they do not take back when it
 * is reverted. unit.c selects cascading deletions.
 */
#include "undo/undo_internal.h"

#include "helm/helm.h"

struct effect {
    const char *cause; /* the resource that was changed */
    const char *field; /* of its spec; NULL: any */
    /* Whether a controller's write may be an effect of this version, judged without its contents. */
    bool (*is_candidate)(const json_t *cause, const struct write *write);
    /* By the present object, or the last version if the write deletes it. */
    bool (*is_effect)(const json_t *cause, const json_t *object);
};

static bool is_scaling(const json_t *autoscaler, const struct write *write)
{
    return !strcmp(write->user, "system:serviceaccount:kube-system:horizontal-pod-autoscaler") &&
           !strcmp(write->key.namespace, kube_namespace(autoscaler)) &&
           !strcmp(write->key.name, json_str_or_empty(autoscaler, "spec", "scaleTargetRef", "name"));
}

static bool is_scale_target(const json_t *autoscaler, const json_t *object)
{
    return json_equal(json_at(object, "kind"), json_at(autoscaler, "spec", "scaleTargetRef", "kind"));
}

static bool creates_job(const json_t *cron_job, const struct write *write)
{
    return write->creates && !strcmp(write->resource, "jobs.batch") &&
           !strcmp(write->key.namespace, kube_namespace(cron_job));
}

/* It may never end, and block later runs. One that is running is left to finish. */
static bool is_stuck_job(const json_t *cron_job, const json_t *job)
{
    return kube_controlled_by(job, kube_uid(cron_job)) && json_int_or(0, job, "status", "active") &&
           !json_int_or(0, job, "status", "ready");
}

static bool deletes_pod(const json_t *node, const struct write *write)
{
    (void)node;
    return write->deletes && !strcmp(write->resource, "pods");
}

static bool is_evicted_bare_pod(const json_t *node, const json_t *pod)
{
    return !kube_controller(pod) && !strcmp(json_str_or_empty(pod, "spec", "nodeName"), kube_name(node)) &&
           !strcmp(json_str_or_empty(kube_condition(pod, "DisruptionTarget"), "reason"),
                   "DeletionByTaintManager");
}

static const struct effect effects[] = {
    {"horizontalpodautoscalers.autoscaling", NULL, is_scaling, is_scale_target},
    {"cronjobs.batch", "jobTemplate", creates_job, is_stuck_job},
    {"nodes", "taints", deletes_pod, is_evicted_bare_pod},
};

static const json_t *part_of(const struct effect *effect, const json_t *object)
{
    return effect->field ? json_at(object, "spec", effect->field) : json_at(object, "spec");
}

/* The effects end when the object is deleted, or a user changes the same part again. */
static int find_end(struct write_log *log, const struct effect *effect, const struct write *cause,
                    const json_t *changed, const struct write **end, struct err *err)
{
    for (*end = cause->newer; *end; *end = (*end)->newer) {
        json_auto_t *later = NULL;
        if ((*end)->actor == HISTORY_CONTROLLER && !(*end)->removes)
            continue;
        int rc = write_log_after(log, *end, &later, err);
        if (rc || !kube_equal(part_of(effect, changed), part_of(effect, later)))
            return rc;
    }
    *end = log->writes + log->count;
    return 0;
}

static int select_effects(struct undo *undo, const struct effect *effect, struct write *cause,
                          struct err *err)
{
    json_auto_t *before = NULL, *changed = NULL;
    const struct write *end;
    int rc = write_log_before(&undo->log, cause, &before, err)
                 ?: write_log_after(&undo->log, cause, &changed, err);
    if (rc || kube_equal(part_of(effect, before), part_of(effect, changed)))
        return rc;
    rc = find_end(&undo->log, effect, cause, changed, &end, err);
    for (struct write *write = cause + 1; !rc && write < end; write++) {
        json_auto_t *object = NULL;
        if (write->selected || write->actor != HISTORY_CONTROLLER || !effect->is_candidate(changed, write))
            continue;
        if (write->deletes)
            rc = write_log_before(&undo->log, write, &object, err);
        else
            object = undo_read_live(undo->caller->server, &write->key);
        write->selected = write->is_effect = effect->is_effect(changed, object);
    }
    return rc;
}

/* ---- HelmCharts ---- */

static bool is_chart(const struct write *write)
{
    return !strcmp(write->resource, "helmcharts.helm.cattle.io");
}

static bool configures_release(const struct write *write)
{
    return (is_chart(write) || !strcmp(write->resource, "helmchartconfigs.helm.cattle.io")) &&
           strcmp(write->user, HELM_USER) != 0;
}

static bool is_pruning(const struct write *write)
{
    return write->deletes && !strcmp(write->user, HELM_USER) &&
           (!strcmp(write->resource, "persistentvolumeclaims") || !strcmp(write->resource, "secrets"));
}

static bool is_of_release(const json_t *object, const json_t *chart)
{
    return !strcmp(kube_annotation(object, "meta.helm.sh/release-name") ?: "", kube_name(chart)) &&
           !strcmp(kube_annotation(object, "meta.helm.sh/release-namespace") ?: "",
                   json_str(chart, "spec", "targetNamespace") ?: kube_namespace(chart));
}

/* The upgrade that follows the undo restores the release, but would create the claims and Secrets empty or
 * with new passwords. */
static int select_pruned(struct undo *undo, struct write *cause, struct err *err)
{
    const struct resource_key key = {"helm.cattle.io", "helmcharts", cause->key.namespace, cause->key.name};
    json_auto_t *chart = undo_read_live(undo->caller->server, &key);
    if (!chart || (is_chart(cause) && (cause->creates || cause->deletes)))
        return 0;
    for (struct write *write = cause + 1; write < undo->log.writes + undo->log.count; write++) {
        json_auto_t *object = NULL;
        if (configures_release(write) && !strcmp(write->key.namespace, key.namespace) &&
            !strcmp(write->key.name, key.name))
            break;
        if (write->selected || !is_pruning(write))
            continue;
        if (write_log_before(&undo->log, write, &object, err))
            return err->code;
        write->selected = write->is_effect = is_of_release(object, chart);
    }
    return 0;
}

int undo_select_effects(struct undo *undo, struct err *err)
{
    struct write *write;
    int rc = 0;
    write_log_each(&undo->log, write)
    {
        for (size_t i = 0; !rc && write->selected && i < sizeof(effects) / sizeof(*effects); i++)
            if (!write->deletes && !strcmp(write->resource, effects[i].cause))
                rc = select_effects(undo, &effects[i], write, err);
        if (!rc && write->selected && configures_release(write))
            rc = select_pruned(undo, write, err);
    }
    return rc;
}
