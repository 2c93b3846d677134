/* New pods of a Job, from its template. */
#include "controller/batch/job_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/pod_template.h"

#include <string.h>

#define PREFIX_MAX 58 /* of a generated name */

json_t *job_new_pod(const struct job_view *view)
{
    json_t *pod = pod_from_template(view->job, kube_controller_ref("batch/v1", "Job", view->job));
    json_array_append_new(json_array_ensure(json_object_get(pod, "metadata"), "finalizers"),
                          json_string(JOB_TRACKING));
    return pod;
}

static void add_index_variable(json_t *pod)
{
    static const char *const lists[] = {"initContainers", "containers"};
    static const char path[] = "metadata.labels['" JOB_LABEL_PREFIX "job-completion-index']";
    for (size_t n = 0; n < 2; n++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_at(pod, "spec", lists[n]), i, container) json_array_append_new(
            json_array_ensure(container, "env"), json_pack("{ss s{s{ss}}}", "name", "JOB_COMPLETION_INDEX",
                                                           "valueFrom", "fieldRef", "fieldPath", path));
    }
}

static void set_number(json_t *map, const char *name, int64_t number)
{
    mem_auto char *text = mem_printf("%lld", (long long)number);
    json_set_str(map, name, text);
}

static void note_failures(json_t *annotations, const struct job_view *view, const json_t *failed)
{
    int64_t counted = failed ? job_pod_failures(failed, false) : 0;
    int64_t ignored = failed ? job_pod_failures(failed, true) - counted : 0;
    bool ignore = failed && job_judge(view, failed, NULL) == JOB_IGNORE;
    set_number(annotations, JOB_LABEL_PREFIX "job-index-failure-count", counted + (failed && !ignore));
    if (ignored + ignore)
        set_number(annotations, JOB_LABEL_PREFIX "job-index-ignored-failure-count", ignored + ignore);
}

json_t *job_new_indexed_pod(const struct job_view *view, int64_t index, const json_t *failed)
{
    json_t *pod = job_new_pod(view), *metadata = json_object_get(pod, "metadata");
    json_t *annotations = json_object_ensure(metadata, "annotations");
    const char *name = kube_name(view->job);
    mem_auto char *hostname = mem_printf("%s-%lld", name, (long long)index);
    int tail = (int)(strlen(hostname) - strlen(name)) + 1;
    mem_auto char *prefix = mem_printf("%.*s-%lld-", PREFIX_MAX - tail, name, (long long)index);
    json_set_str(metadata, "generateName", prefix);
    set_number(annotations, JOB_LABEL_PREFIX "job-completion-index", index);
    set_number(json_object_ensure(metadata, "labels"), JOB_LABEL_PREFIX "job-completion-index", index);
    if (view->index_limit >= 0)
        note_failures(annotations, view, failed);
    if (!*json_str_or_empty(pod, "spec", "hostname"))
        json_set_str(json_object_get(pod, "spec"), "hostname", hostname);
    add_index_variable(pod);
    return pod;
}
