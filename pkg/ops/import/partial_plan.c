/* See partial_plan.h. */
#include "import/partial_plan.h"

#include "backup/volumes_plan.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/revive.h"
#include "import/matches.h"
#include "import/plan.h"

#include <string.h>

#define HELM_NAMESPACE "meta.helm.sh/release-namespace"
#define MANIFEST "katena.io/manifest"

static bool is_renamed(const struct partial_names *names)
{
    return strcmp(kube_name(names->root), names->name) != 0;
}

static bool is_moved(const json_t *object, const struct partial_names *names)
{
    return *kube_namespace(object) && strcmp(kube_namespace(object), names->namespace) != 0;
}

static bool is_copy(const json_t *object, const struct partial_names *names)
{
    return is_moved(object, names) || (object == names->root && is_renamed(names));
}

const char *partial_skips(const char *resource, const json_t *object, const struct partial_names *names)
{
    bool finished_job =
        !strcmp(resource, "jobs.batch") && (matches(kube_condition_status(object, "Complete"), "True") ||
                                            matches(kube_condition_status(object, "Failed"), "True"));
    bool automatic = revive_is_derived(resource, object) || import_is_built_in(resource, object) ||
                     (finished_job && kube_controller(object));
    if (automatic && object != names->root)
        return "";
    if (finished_job)
        return "the Job had finished, and would run again";
    if (kube_deleting(object) &&
        strcmp(resource, "persistentvolumeclaims") != 0) /* pods still used such a claim */
        return "it was being deleted";
    if (matches(resource, "@(conflicts|mergereports).katena.io"))
        return "it is the record of a past merge";
    if (!strcmp(resource, "persistentvolumes") && is_copy(object, names))
        return "a second PersistentVolume would share the data of the first: restore its claim";
    if (is_copy(object, names) && (!strcmp(resource, "helmcharts.helm.cattle.io") ||
                                   matches(json_str(object, "type"), "helm.sh/release.v1")))
        return "a copy of a Helm release would manage the original's objects";
    return revive_obstacle(resource, object);
}

const char *partial_caveat(const char *resource, const json_t *object, const struct partial_names *names)
{
    if (!strcmp(resource, "jobs.batch"))
        return "it starts from the beginning";
    if (!is_copy(object, names))
        return NULL;
    if (!strcmp(resource, "ingresses.networking.k8s.io"))
        return "it has the same hosts as the original";
    if (!is_moved(object, names) && json_at(object, "spec", "template"))
        return "its pods have the labels of the original's, so the same Services select them";
    return NULL;
}

static void release_cluster_ip(json_t *service)
{
    if (!matches(json_str(service, "spec", "clusterIP"), "None"))
        revive_release_allocation(service, "spec.clusterIP");
}

/* The manifests directory would prune a copy as an object that its file no longer has. */
static void detach_copy(const char *resource, json_t *copy, const char *from, const char *to)
{
    json_t *annotations = json_at(copy, "metadata", "annotations"), *subject;
    size_t i;
    json_object_del(annotations, MANIFEST);
    json_object_del(json_at(copy, "metadata", "labels"), MANIFEST);
    if (*from && matches(json_str(annotations, HELM_NAMESPACE), from))
        json_set_str(annotations, HELM_NAMESPACE, to);
    if (!strcmp(resource, "services")) {
        release_cluster_ip(copy);
        revive_release_allocation(copy, "nodePort");
        json_object_del(json_at(copy, "spec"), "loadBalancerIP");
        json_object_del(json_at(copy, "spec"), "externalIPs");
    }
    if (!strcmp(resource, "jobs.batch")) {
        json_t *labels = json_at(copy, "spec", "template", "metadata", "labels");
        json_object_del(labels, "job-name");
        json_object_del(labels, "batch.kubernetes.io/job-name");
    }
    json_array_foreach(json_at(copy, "subjects"), i, subject)
    {
        if (*from && matches(json_str(subject, "namespace"), from))
            json_set_str(subject, "namespace", to);
    }
}

static json_t *revived(const char *resource, const json_t *object)
{
    json_t *copy = revive_object(resource, object, NULL), *metadata = json_at(copy, "metadata");
    json_object_del(metadata, "managedFields");
    json_object_del(json_at(metadata, "annotations"), PARTIAL_UNFINISHED);
    json_object_del(json_at(metadata, "labels"), "kubernetes.io/metadata.name");
    return copy;
}

json_t *partial_object(const char *resource, const json_t *object, const struct partial_names *names)
{
    json_t *copy = revived(resource, object), *metadata = json_at(copy, "metadata");
    const char *template = strcmp(resource, "persistentvolumeclaims") != 0
                               ? NULL
                               : backup_claim_template(names->root, kube_name(object));
    if (object == names->root)
        json_set_str(metadata, "name", names->name);
    else if (!strcmp(resource, "namespaces"))
        json_set_str(metadata, "name", names->namespace);
    else if (template)
        json_object_set_new(metadata, "name",
                            json_sprintf("%s-%s%s", template, names->name, strrchr(kube_name(object), '-')));
    if (is_moved(object, names))
        json_set_str(metadata, "namespace", names->namespace);
    if (is_moved(object, names) || strcmp(kube_name(copy), kube_name(object)) != 0)
        detach_copy(resource, copy, kube_namespace(object), names->namespace);
    return copy;
}

static json_t *content_of(const char *resource, const json_t *object)
{
    json_t *content = revived(resource, object), *metadata = json_at(content, "metadata");
    json_object_del(content, "status");
    json_object_del(metadata, "finalizers");
    json_object_ensure(metadata, "labels");
    json_object_ensure(metadata, "annotations");
    if (!strcmp(resource, "services"))
        release_cluster_ip(content);
    return content;
}

bool partial_same(const char *resource, const json_t *a, const json_t *b)
{
    json_auto_t *first = content_of(resource, a), *second = content_of(resource, b);
    return json_equal(first, second);
}

json_t *partial_replacement(const char *resource, const json_t *wanted, const json_t *existing)
{
    json_t *update = content_of(resource, wanted), *metadata = json_at(update, "metadata");
    json_object_update_missing(metadata, json_at(existing, "metadata"));
    json_object_set(json_at(metadata, "annotations"), PARTIAL_UNFINISHED,
                    json_at(existing, "metadata", "annotations", PARTIAL_UNFINISHED));
    json_object_set(update, "status", json_at(existing, "status"));
    return update;
}
