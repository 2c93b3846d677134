/* The objects that users create. All timers are the stock ones. See world.h. */
#include "world.h"

#include "json_text.h"

#include "codec/json.h"

bool workload_has_volume(const struct workload *w)
{
    return w->kind == WORKLOAD_LOCAL_DATABASE || w->kind == WORKLOAD_KEPT_DATABASE;
}

bool workload_is_stateful_set(const struct workload *w)
{
    return w->kind == WORKLOAD_STATEFULSET || workload_has_volume(w);
}

bool workload_is_batch(const struct workload *w)
{
    return w->kind == WORKLOAD_JOB || w->kind == WORKLOAD_CRONJOB;
}

const char *workload_resource(const struct workload *w)
{
    return w->kind <= WORKLOAD_OPERATOR  ? "deployments"
           : workload_is_stateful_set(w) ? "statefulsets"
           : w->kind == WORKLOAD_JOB     ? "jobs"
           : w->kind == WORKLOAD_CRONJOB ? "cronjobs"
                                         : "pods";
}

json_t *workload_command(const struct workload *w, int version)
{
    return jq("['%d', '%d']", w->number, version);
}

/* Without a token, whose volume would need a mount. */
static json_t *pod_spec(const struct workload *w)
{
    json_t *container = jq("{'name':'main', 'image':'program:1'}");
    json_t *spec =
        jq("{'automountServiceAccountToken':false, 'enableServiceLinks':false, 'restartPolicy':'%s'}",
           workload_is_batch(w) ? "Never" : "Always");
    json_object_set_new(container, "command", workload_command(w, w->version));
    if (workload_has_volume(w))
        json_object_set_new(container, "volumeMounts", jq("[{'name':'data', 'mountPath':'/data'}]"));
    json_object_set_new(spec, "containers", json_pack("[o]", container));
    if (w->pinned)
        json_object_set_new(spec, "nodeSelector", jq("{'kubernetes.io/hostname':'%s'}", w->pinned->name));
    return spec;
}

static json_t *with_template(const struct workload *w, json_t *spec)
{
    json_object_set_new(
        spec, "template",
        json_pack("{s{s{ss}} so}", "metadata", "labels", "app", w->name, "spec", pod_spec(w)));
    return spec;
}

static json_t *replicated_spec(const struct workload *w)
{
    json_t *spec = jq("{'replicas':%d, 'selector':{'matchLabels':{'app':'%s'}}}", w->replicas, w->name);
    if (workload_has_volume(w))
        json_object_set_new(spec, "volumeClaimTemplates",
                            jq("[{'metadata':{'name':'data'}, 'spec':{'accessModes':['ReadWriteOnce'],"
                               "'storageClassName':'%s', 'resources':{'requests':{'storage':'1Mi'}}}}]",
                               w->kind == WORKLOAD_KEPT_DATABASE ? "kept" : "local-path"));
    return with_template(w, spec);
}

static json_t *job_spec(const struct workload *w)
{
    json_t *spec = jq("{'backoffLimit':%d}", w->backoff_limit);
    if (w->short_lived)
        json_set_int(spec, "ttlSecondsAfterFinished", 1);
    return with_template(w, spec);
}

static json_t *spec_of(const struct workload *w)
{
    if (w->kind == WORKLOAD_CRONJOB)
        return json_pack("{ss ss s{so}}", "schedule", "*/3 * * * *", "concurrencyPolicy", "Forbid",
                         "jobTemplate", "spec", job_spec(w));
    return w->kind == WORKLOAD_JOB ? job_spec(w) : w->kind >= WORKLOAD_POD ? pod_spec(w) : replicated_spec(w);
}

json_t *workload_manifest(const struct workload *w)
{
    json_t *object = json_pack("{s{ss} so}", "metadata", "name", w->name, "spec", spec_of(w));
    if (w->kind == WORKLOAD_RELEASE)
        json_object_set_new(json_at(object, "metadata"), "annotations", helm_annotations(w));
    if (w->kind == WORKLOAD_IRREVERSIBLE_POD)
        json_object_set_new(json_at(object, "metadata"), "annotations",
                            jq("{'katena.io/commit':'irreversible'}"));
    return object;
}
