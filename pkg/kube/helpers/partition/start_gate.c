/* See start_gate.h. */
#include "helpers/partition/start_gate.h"

#include "base/clock.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/partition/unreachable.h"
#include "object/indexes.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define COMPLETION_INDEX "batch.kubernetes.io/job-completion-index"
#define REJOIN_US 2000000      /* until the merge has begun, for which controllers wait by themselves */
#define REJOIN_MAX_US 30000000 /* for a node that was found lost to report that it is ready */
#define SIBLINGS_MAX 200       /* pods of a Job that are read for each binding */
#define SOON_US 500000
#define LATER_US 30000000 /* labels of nodes, and claims, may change without waking the owner */

static const struct client_resource jobs = {"batch", "v1", "jobs"}, cronjobs = {"batch", "v1", "cronjobs"};
static const struct client_resource statefulsets = {"apps", "v1", "statefulsets"};
static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};
static const struct client_resource persistent_volumes = {"", "v1", "persistentvolumes"};

/* ---- who waits ---- */

void start_gate_init(struct start_gate *gate)
{
    *gate = (struct start_gate){.held = json_object()};
    pthread_mutex_init(&gate->lock, NULL);
}

void start_gate_free(struct start_gate *gate)
{
    json_decref(gate->held);
    pthread_mutex_destroy(&gate->lock);
}

/* How long ago nodes returned that an owner has waited without; -1: there are none. */
static int64_t rejoined_ago_us(struct start_gate *gate, const char *uid, uint32_t reachable)
{
    int64_t now_us = clock_mono_us();
    pthread_mutex_lock(&gate->lock);
    if (reachable <= gate->reachable || !json_object_size(gate->held)) {
        gate->reachable = reachable;
        gate->rejoined_us = 0;
    } else if (!gate->rejoined_us) {
        gate->rejoined_us = now_us;
    } else if (now_us - gate->rejoined_us >= REJOIN_MAX_US) {
        json_object_clear(gate->held);
        gate->reachable = reachable;
        gate->rejoined_us = 0;
    }
    int64_t ago_us = gate->rejoined_us && json_object_get(gate->held, uid) ? now_us - gate->rejoined_us : -1;
    pthread_mutex_unlock(&gate->lock);
    return ago_us;
}

/* Returns whether that is news. START_NOW forgets the owner. */
static bool remember(struct start_gate *gate, const char *uid, enum start_verdict verdict)
{
    pthread_mutex_lock(&gate->lock);
    bool news = json_int_or(START_NOW, gate->held, uid) != verdict;
    if (verdict == START_NOW)
        json_object_del(gate->held, uid);
    else
        json_set_int(gate->held, uid, verdict);
    pthread_mutex_unlock(&gate->lock);
    return news;
}

/* ---- what is read ---- */

/* What is not there is no error: *out stays NULL. */
static int find(struct client *client, const struct client_resource *resource, const char *namespace,
                const char *name, json_t **out, struct err *err)
{
    int rc = *name ? client_get_lean(client, resource, namespace, name, out, err) : 0;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int find_controller(struct client *client, const struct client_resource *resource,
                           const json_t *object, json_t **out, struct err *err)
{
    const char *name = json_str_or_empty(kube_controller(object), "name");
    return find(client, resource, kube_namespace(object), name, out, err);
}

int start_read_volumes(struct client *client, const char *namespace, const json_t *pod, json_t **volumes,
                       struct err *err)
{
    const json_t *mounted = json_at(pod, "spec", "volumes");
    int rc = 0;
    *volumes = json_array();
    for (size_t i = 0; !rc && i < json_array_size(mounted); i++) {
        json_auto_t *claim = NULL, *volume = NULL;
        const char *name =
            json_str_or_empty(json_array_get(mounted, i), "persistentVolumeClaim", "claimName");
        rc = find(client, &claims, namespace, name, &claim, err);
        if (!rc)
            rc = find(client, &persistent_volumes, NULL, json_str_or_empty(claim, "spec", "volumeName"),
                      &volume, err);
        if (volume)
            json_array_append(*volumes, volume);
    }
    return rc;
}

/* Each side would create the same Job for a CronJob that both have. */
static int read_newness(struct start_check *check, struct err *err)
{
    json_auto_t *cronjob = NULL;
    int rc = start_is_scheduled(check->owner)
                 ? find_controller(check->client, &cronjobs, check->owner, &cronjob, err)
                 : 0;
    check->facts.new_owner = client_created_on_this_side(check->client, cronjob ? cronjob : check->owner);
    return rc;
}

/* A node that was found lost reports that it is ready once its changes are merged. */
static bool any_returning(const struct start_check *check)
{
    size_t i;
    json_t *node;
    json_array_foreach(check->nodes, i, node)
    {
        if (!json_object_get(check->away, kube_name(node)) &&
            !strcmp(kube_condition_status(node, "Ready"), "Unknown"))
            return true;
    }
    return false;
}

/* ---- a check ---- */

void start_check_free(struct start_check *check)
{
    json_decref(check->nodes);
    json_decref(check->away);
}

static bool is_partitioned(const struct partition_view *view)
{
    return view->reachable < view->members;
}

int start_check_begin(struct start_check *check, struct start_gate *gate, struct client *client,
                      const json_t *owner, struct err *err)
{
    *check = (struct start_check){.gate = gate, .client = client, .owner = owner};
    client_partition(client, kube_namespace(owner), &check->facts.view);
    int64_t ago_us = rejoined_ago_us(gate, kube_uid(owner), check->facts.view.reachable);
    if (ago_us < 0 && !is_partitioned(&check->facts.view))
        return 0;
    int rc = client_list(client, &kube_nodes, NULL, NULL, NULL, &check->nodes, err);
    if (rc)
        return rc;
    check->away = unreachable_among(client, check->nodes, &check->facts.doubtful);
    check->merging = ago_us >= 0 && (ago_us < REJOIN_US || any_returning(check));
    if (ago_us >= 0 && !check->merging)
        remember(gate, kube_uid(owner), START_NOW);
    return read_newness(check, err);
}

/* Of two pods of a StatefulSet with one name a merge keeps one, whereas a Job's would both do the work. So
 * the former may start where its kept volume is, and does not wait for a node that is out of service. */
static int read_fits(const struct start_check *check, const json_t *pod, struct start_case *facts,
                     struct err *err)
{
    bool twins = !strcmp(json_str_or_empty(check->owner, "kind"), "StatefulSet");
    json_auto_t *volumes = NULL;
    int rc = start_read_volumes(check->client, kube_namespace(check->owner), pod, &volumes, err);
    bool fits_off = false;
    size_t i;
    json_t *node;
    json_array_foreach(check->nodes, i, node)
    {
        bool here = !json_object_get(check->away, kube_name(node));
        bool *fits = here ? &facts->fits_here : node_is_out_of_service(node) ? &fits_off : &facts->fits_away;
        *fits = *fits || start_fits(pod, volumes, node, here || !twins);
    }
    facts->fits_away |= fits_off && !twins && !facts->fits_here;
    return rc;
}

int start_check_pod(struct start_check *check, const json_t *pod, bool *starts, struct err *err)
{
    struct start_case facts = check->facts;
    int rc = is_partitioned(&facts.view) ? read_fits(check, pod, &facts, err) : 0;
    enum start_verdict verdict = start_decide(&facts);
    if (verdict == START_NOW && check->merging)
        verdict = START_MERGING;
    *starts = !rc && verdict == START_NOW;
    if (!rc && !*starts && check->verdict == START_NOW) {
        check->verdict = verdict;
        check->news = remember(check->gate, kube_uid(check->owner), verdict);
    }
    return rc;
}

int64_t start_check_again_us(const struct start_check *check)
{
    return check->verdict == START_NOW ? 0 : start_reason(check->verdict) ? LATER_US : SOON_US;
}

/* The work that a pod does: that of its index, or else its own. */
static const char *work_of(const json_t *job, const json_t *pod)
{
    bool indexed = !strcmp(json_str_or_empty(job, "spec", "completionMode"), "Indexed");
    return (indexed ? kube_annotation(pod, COMPLETION_INDEX) : NULL) ?: kube_uid(pod);
}

static bool has_completed_index(const json_t *job, const json_t *pod)
{
    const char *index = kube_annotation(pod, COMPLETION_INDEX);
    indexes_auto struct indexes completed = {0};
    indexes_parse(&completed, json_str_or_empty(job, "status", "completedIndexes"), INT64_MAX, NULL);
    return index && indexes_has(&completed, strtoll(index, NULL, 10));
}

/* Whether pods with a node do the work of this one already, or as much as the Job allows at once. */
static bool is_surplus(struct client *client, const json_t *job, const json_t *pod)
{
    int64_t parallelism = json_int_or(1, job, "spec", "parallelism");
    int64_t succeeded = json_int_or(0, job, "status", "succeeded");
    const struct client_request request = {.verb = CLIENT_LIST,
                                           .resource = kube_pods,
                                           .namespace = kube_namespace(job),
                                           .owner_uid = kube_uid(job),
                                           .extent = CLIENT_LEAN};
    json_auto_t *list = NULL, *taken = json_object();
    if (parallelism + succeeded + json_int_or(0, job, "status", "failed") > SIBLINGS_MAX ||
        client_do(client, &request, &list, NULL))
        return false;
    size_t i;
    const json_t *other;
    json_array_foreach(json_at(list, "items"), i, other)
    {
        if (kube_pod_active(other) && *json_str_or_empty(other, "spec", "nodeName") &&
            strcmp(kube_uid(other), kube_uid(pod)) != 0)
            json_object_set_new(taken, work_of(job, other), json_true());
    }
    int64_t left = json_int_or(INT64_MAX, job, "spec", "completions") - succeeded;
    return json_object_get(taken, work_of(job, pod)) ||
           (int64_t)json_object_size(taken) >= MIN(parallelism, left);
}

/* A merge may bring a pod whose Job the other side is running, has completed, or has cleared away. Its
 * controller or the garbage collector deletes it in a moment. The scheduler that gets it need not be one that
 * has seen it wait. */
static bool is_left_over(struct client *client, const json_t *pod)
{
    json_auto_t *job = NULL;
    struct err err;
    if (find_controller(client, &jobs, pod, &job, &err))
        return false;
    if (!job || !kube_controlled_by(pod, kube_uid(job)))
        return true;
    return !json_at(job, "spec", "managedBy") &&
           (!strcmp(kube_condition_status(job, "Complete"), "True") ||
            !strcmp(kube_condition_status(job, "SuccessCriteriaMet"), "True") ||
            has_completed_index(job, pod) || is_surplus(client, job, pod));
}

int start_check_binding(struct start_check *check, struct start_gate *gate, struct client *client,
                        const json_t *pod, json_t **owner, struct err *err)
{
    const json_t *reference = kube_controller(pod);
    const char *kind = json_str_or_empty(reference, "kind");
    const struct client_resource *resource = !strcmp(kind, "Job")           ? &jobs
                                             : !strcmp(kind, "StatefulSet") ? &statefulsets
                                                                            : NULL;
    struct partition_view view;
    bool starts;
    if (!resource)
        return 0;
    client_partition(client, kube_namespace(pod), &view);
    if (resource == &jobs && view.members > 1 && is_left_over(client, pod)) {
        check->verdict = START_MERGING;
        return 0;
    }
    if (rejoined_ago_us(gate, json_str_or_empty(reference, "uid"), view.reachable) < 0 &&
        !is_partitioned(&view))
        return 0;
    int rc = find_controller(client, resource, pod, owner, err);
    if (rc || !*owner)
        return rc;
    rc = start_check_begin(check, gate, client, *owner, err);
    return rc ? rc : start_check_pod(check, pod, &starts, err);
}
