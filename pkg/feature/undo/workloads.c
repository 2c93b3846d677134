/* See workloads.h. No reference shows what a pod connects to, so whole namespaces are read, one at a time. */
#include "undo/workloads.h"

/* Owners come before what they own. */
static const struct client_resource resources[] = {
    {"apps", "v1", "deployments"}, {"apps", "v1", "statefulsets"},       {"apps", "v1", "daemonsets"},
    {"apps", "v1", "replicasets"}, {"", "v1", "replicationcontrollers"}, {"", "v1", "pods"},
};

struct survey {
    struct undo *undo;
    workload_visitor *visit;
    void *arg;
    uint64_t changed_rv; /* of the change's first write */
};

static bool is_listed(const struct resource_key *key)
{
    for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++)
        if (!strcmp(resources[i].resource, key->resource) && !strcmp(resources[i].group, key->group))
            return true;
    return false;
}

static bool is_going(const struct undo *undo, const struct resource_key *key, const json_t *object)
{
    const struct step *step = undo_step_of(undo, key);
    return kube_deleting(object) || (step && step->decision.action == STEP_DELETE);
}

/* ---- one workload ---- */

static bool is_involved(const struct undo *undo, const struct workload *w)
{
    const json_t *pod = json_array_get(w->pods, 0);
    json_auto_t *items = stale_sources(pod);
    for (size_t i = 0; i < json_array_size(items); i++)
        if (undo_step_of_source(undo, pod, json_array_get(items, i)))
            return true;
    return undo_step_of(undo, &w->key);
}

/* What a later change of the spec has caused is not for this undo to fix. A restart only reveals the change,
 * and Helm and operators pass it on. */
static bool is_changed_later(const struct survey *s, const struct workload *w, const json_t *before)
{
    if (kube_controller(w->object) ||
        (kube_equal(json_at(before, "spec", "template", "spec"),
                    json_at(w->object, "spec", "template", "spec")) &&
         kube_equal(json_at(before, "spec", "replicas"), json_at(w->object, "spec", "replicas"))))
        return false;
    for (const struct write *write = write_log_newest(&s->undo->log, &w->key);
         write && write->rv >= s->changed_rv; write = write->older)
        if (write->actor == HISTORY_PERSON)
            return true;
    return false;
}

static int visit_workload(const struct survey *s, struct workload w, struct err *err)
{
    struct undo *undo = s->undo;
    const struct resource_key pods = {"", "pods", w.key.namespace, ""};
    json_auto_t *before = NULL;
    if (is_going(undo, &w.key, w.object))
        return 0;
    bool ready = !workload_shortfall(w.object, w.pods);
    int rc = ready ? 0 : undo_read_before(undo, &w.key, s->changed_rv, &before, err);
    if (rc)
        return rc;
    w.involved = is_involved(undo, &w);
    if (w.involved && !before) /* it was installed while the change was in effect */
        w.worse = !ready && !undo_step_of(undo, &w.key);
    else
        w.worse =
            workload_is_worse(w.object, w.pods, before) && (w.involved || !is_changed_later(s, &w, before));
    w.readable = history_may_read(undo->history, &undo->caller->user, &w.key, s->changed_rv);
    w.pods_readable = history_may_read(undo->history, &undo->caller->user, &pods, s->changed_rv);
    return s->visit(undo, &w, s->arg, err);
}

/* ---- one namespace ---- */

static int list(const struct undo *undo, const struct client_resource *resource, const char *namespace,
                json_t **out, struct err *err)
{
    const struct client_request request = {
        .verb = CLIENT_LIST, .resource = *resource, .namespace = namespace, .extent = CLIENT_LEAN};
    return client_do(undo->system, &request, out, err);
}

/* Adds an object to the workload of its controller, or as a workload {object, pods} of its own. pods_of maps
 * the UIDs of controllers to the pods of their workloads. */
static void add_object(const struct undo *undo, json_t *workloads, json_t *pods_of, json_t *object)
{
    const json_t *owner = kube_controller(object);
    json_t *pods = json_at(pods_of, json_str_or_empty(owner, "uid"));
    struct resource_key key;
    bool is_pod = workload_is(object, "Pod");
    if (is_pod && !strcmp(json_str_or_empty(object, "status", "phase"), "Succeeded"))
        return;
    if (!pods && owner && undo_owner_key(&key, undo, object, owner) &&
        (is_listed(&key) || is_going(undo, &key, NULL)))
        return; /* the garbage collector deletes it */
    if (!pods && (!owner || !kube_pod_terminal(object))) {
        pods = json_array();
        json_array_append_new(workloads, json_pack("{sO so}", "object", object, "pods", pods));
    }
    if (!is_pod)
        json_object_set(pods_of, kube_uid(object), pods);
    else if (kube_pod_active(object))
        json_array_append(pods, object);
}

static int read_workloads(const struct undo *undo, const char *namespace, json_t *workloads, struct err *err)
{
    json_auto_t *pods_of = json_object();
    for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++) {
        json_auto_t *listed = NULL;
        json_t *object;
        size_t k;
        int rc = list(undo, &resources[i], namespace, &listed, err);
        if (rc)
            return rc;
        json_array_foreach(json_at(listed, "items"), k, object) add_object(undo, workloads, pods_of, object);
    }
    return 0;
}

static json_t *admission_steps(const struct undo *undo, const char *namespace)
{
    json_t *indexes = json_array();
    for (size_t i = 0; i < undo->step_count; i++) {
        const struct write *write = undo->steps[i].write;
        if (stale_is_admission(write->resource) &&
            (!*write->key.namespace || !strcmp(write->key.namespace, namespace)))
            json_array_append_new(indexes, json_integer((json_int_t)i));
    }
    return indexes;
}

static int visit_namespace(const struct survey *s, const json_t *namespace, struct err *err)
{
    const char *name = kube_name(namespace);
    if (is_going(s->undo, &(struct resource_key){"", "namespaces", "", name}, namespace))
        return 0;
    json_auto_t *workloads = json_array(), *admission = admission_steps(s->undo, name);
    int rc = read_workloads(s->undo, name, workloads, err);
    for (size_t i = 0; !rc && i < json_array_size(workloads); i++) {
        const json_t *item = json_array_get(workloads, i), *object = json_at(item, "object");
        const struct schema_kind *kind = undo_kind_of(s->undo, object);
        const struct workload w = {.key = {kind->group, kind->plural, name, kube_name(object)},
                                   .object = object,
                                   .pods = json_at(item, "pods"),
                                   .namespace = namespace,
                                   .admission = admission};
        rc = visit_workload(s, w, err);
    }
    return rc;
}

/* ---- the scope of a change ---- */

/* Nodes, RBAC, admission, classes and a HelmChart act in any namespace. */
static bool acts_everywhere(const struct write *write)
{
    if (*write->key.namespace)
        return !strcmp(write->key.group, "helm.cattle.io");
    return !unit_is_container(write) && strcmp(write->resource, "persistentvolumes") != 0;
}

/* An object of the change, such as a HelmChart or a custom resource, that reports its own readiness. */
static int visit_step(const struct survey *s, const struct step *step, struct err *err)
{
    const struct resource_key *key = &step->write->key;
    if (step->hidden || is_listed(key) || !kube_condition(step_sample(step), "Ready"))
        return 0;
    json_auto_t *live = undo_read_live(s->undo->caller->server, key);
    return live ? visit_workload(s, (struct workload){.key = *key, .object = live}, err) : 0;
}

int undo_visit_workloads(struct undo *undo, workload_visitor *visit, void *arg, struct err *err)
{
    struct survey s = {undo, visit, arg, UINT64_MAX};
    json_auto_t *scope = json_object(), *namespaces = NULL;
    const struct step *step;
    bool everywhere = false;
    undo_each_step(undo, step)
    {
        if (step->write->rv < s.changed_rv)
            s.changed_rv = step->write->rv;
        everywhere |= acts_everywhere(step->write);
        json_object_set_new(scope, write_log_namespace(&step->write->key), json_true());
    }
    int rc = list(undo, &kube_namespaces, NULL, &namespaces, err);
    for (size_t i = 0; !rc && i < undo->step_count; i++)
        rc = visit_step(&s, &undo->steps[i], err);
    for (size_t i = 0; !rc && i < json_array_size(json_at(namespaces, "items")); i++) {
        const json_t *namespace = json_array_get(json_at(namespaces, "items"), i);
        if (everywhere || json_at(scope, kube_name(namespace)))
            rc = visit_namespace(&s, namespace, err);
    }
    return rc;
}
