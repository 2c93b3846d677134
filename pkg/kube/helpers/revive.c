/* See revive.h. */
#include "helpers/revive.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"

#include <fnmatch.h>
#include <string.h>

static bool matches(const char *text, const char *pattern)
{
    return text && !fnmatch(pattern, text, FNM_EXTMATCH);
}

int revive_rank(const char *resource)
{
    enum { OTHERS = 3 };
    static const char *const ranks[REVIVE_RANKS] = {
        "@(namespaces|customresourcedefinitions.apiextensions.k8s.io)",
        "@(serviceaccounts|persistentvolumes|*classes.*.k8s.io|?(cluster)roles.rbac.authorization.k8s.io)",
        "@(persistentvolumeclaims|configmaps|secrets|services)",
        [OTHERS] = "",
        "limitranges",
        "@(pods|replicationcontrollers|*.apps|*.batch)",
        "@(resourcequotas|helmcharts.helm.cattle.io|*.@(admission|api)registration.k8s.io)",
    };
    for (int rank = 0; rank < REVIVE_RANKS; rank++)
        if (matches(resource, ranks[rank]))
            return rank;
    return OTHERS;
}

/* ---- which objects ---- */

static bool is_finished_job(const char *resource, const json_t *object)
{
    return !strcmp(resource, "jobs.batch") && (!strcmp(kube_condition_status(object, "Complete"), "True") ||
                                               !strcmp(kube_condition_status(object, "Failed"), "True"));
}

/* A pod also owns the claims of a StatefulSet that is scaled down, but their names end with the pod's. */
bool revive_is_ephemeral_claim(const json_t *claim)
{
    const json_t *owner = kube_controller(claim);
    mem_auto char *of_stateful_set = mem_printf("*-%s", json_str_or_empty(owner, "name"));
    return matches(json_str(owner, "kind"), "Pod") && !matches(kube_name(claim), of_stateful_set);
}

bool revive_is_derived(const char *resource, const json_t *object)
{
    if (!strcmp(resource, "persistentvolumeclaims"))
        return revive_is_ephemeral_claim(object);
    if (!strcmp(resource, "configmaps") && !strcmp(kube_name(object), "kube-root-ca.crt"))
        return true;
    if (matches(resource, "@(configmaps|secrets)")) /* a pod's, such as a leader lock, ends with the pod */
        return matches(json_str(json_array_get(json_at(object, "metadata", "ownerReferences"), 0), "kind"),
                       "Pod");
    if (is_finished_job(resource, object))
        return false;
    return kube_controller(object) || kube_label(object, "endpoints.kubernetes.io/managed-by") ||
           matches(resource, "@(events|leases.coordination.k8s.io|ipaddresses.networking.k8s.io|"
                             "@(csinodes|volumeattachments).storage.k8s.io)");
}

const char *revive_obstacle(const char *resource, const json_t *object)
{
    if (!strcmp(resource, "nodes"))
        return "a node registers itself";
    if (!strcmp(resource, "pods") && kube_pod_terminal(object))
        return "the pod had finished, and would run again";
    if (!strcmp(resource, "secrets") && matches(json_str(object, "type"), "bootstrap.kubernetes.io/token"))
        return "a deleted token stays invalid";
    if (!strcmp(resource, "persistentvolumes") && kube_annotation(object, STORAGE_MADE_BY) &&
        matches(json_str(object, "spec", "persistentVolumeReclaimPolicy"), "Delete"))
        return "a provisioned volume comes back only with its claim";
    if (matches(resource, "@(claimsnapshots.katena.io|volumesnapshots.snapshot.storage.k8s.io)"))
        return "the data of a snapshot is deleted with it";
    if (matches(resource, "@(moves.katena.io|certificatesigningrequests.certificates.k8s.io)"))
        return "it is a request that would be carried out again";
    return NULL;
}

/* ---- their form ---- */

static void drop_all(json_t *object, const char *const *names)
{
    while (*names)
        json_object_del(object, *names++);
}
#define drop(object, ...) drop_all(object, (const char *const[]){__VA_ARGS__, NULL})

static void replace_uids(json_t *value, const json_t *uids)
{
    const char *name, *uid = json_is_string(value) ? json_str(uids, json_string_value(value)) : NULL;
    json_t *member;
    size_t i;
    if (uid)
        json_string_set(value, uid);
    json_object_foreach(value, name, member) replace_uids(member, uids);
    json_array_foreach(value, i, member) replace_uids(member, uids);
}

/* The scheduler's binding has no field manager, so only a node that a user has chosen stays. */
static void revive_pod(json_t *pod)
{
    const json_t *entry;
    size_t i;
    drop(json_at(pod, "spec"), "ephemeralContainers");
    json_array_foreach(json_at(pod, "metadata", "managedFields"), i, entry)
    {
        if (json_at(entry, "fieldsV1", "f:spec", "f:nodeName") && !json_at(entry, "subresource"))
            return;
    }
    drop(json_at(pod, "spec"), "nodeName");
}

/* The API server adds the selector and its labels for the new UID. */
static void revive_job(json_t *job)
{
    if (json_bool_at(job, "spec", "manualSelector"))
        return;
    drop(json_at(job, "spec"), "selector");
    drop(json_at(job, "metadata", "labels"), "controller-uid", "batch.kubernetes.io/controller-uid");
    drop(json_at(job, "spec", "template", "metadata", "labels"), "controller-uid",
         "batch.kubernetes.io/controller-uid");
}

static void revive_secret(json_t *secret)
{
    if (!matches(json_str(secret, "type"), "kubernetes.io/service-account-token"))
        return;
    drop(secret, "data");
    drop(json_at(secret, "metadata", "annotations"), "kubernetes.io/service-account.uid");
}

/* With its volumeName, it waits for that volume and never gets an empty one. */
static void revive_claim(json_t *claim)
{
    drop(json_at(claim, "metadata", "annotations"), STORAGE_BOUND, STORAGE_CHOSEN, STORAGE_SELECTED_NODE);
}

static void revive_volume(json_t *volume)
{
    drop(json_at(volume, "metadata", "annotations"), STORAGE_GIVEN_UP);
}

static const struct {
    const char *resource;
    void (*revive)(json_t *object);
} special[] = {
    {"pods", revive_pod},
    {"jobs.batch", revive_job},
    {"secrets", revive_secret},
    {"persistentvolumeclaims", revive_claim},
    {"persistentvolumes", revive_volume},
};

void revive_drop_assigned(const char *resource, json_t *object)
{
    for (size_t i = 0; i < sizeof(special) / sizeof(*special); i++)
        if (!strcmp(special[i].resource, resource))
            special[i].revive(object);
}

/* An operator may keep in a status what it cannot find out again. */
static bool keeps_status(const char *resource, const json_t *object)
{
    return is_finished_job(resource, object) || !strcmp(resource, "reputations.katena.io") ||
           !kind_set_by_api_version(kind_set_built_in(), json_str_or_empty(object, "apiVersion"),
                                    json_str_or_empty(object, "kind"));
}

json_t *revive_object(const char *resource, const json_t *object, const json_t *uids)
{
    json_t *copy = json_deep_copy(object), *metadata = json_at(copy, "metadata");
    drop(metadata, "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp",
         "deletionGracePeriodSeconds", "selfLink", "ownerReferences");
    if (!keeps_status(resource, object))
        drop(copy, "status");
    /* By these, controllers would take the object for one that they have handled. */
    drop(json_at(copy, "status"), "observedGeneration");
    drop(json_at(metadata, "annotations"), "deployment.kubernetes.io/revision",
         "kopf.zalando.org/last-handled-configuration");
    revive_drop_assigned(resource, copy);
    if (!json_object_size(json_at(metadata, "annotations")))
        drop(metadata, "annotations");
    replace_uids(copy, uids);
    json_set_str(metadata, "name", kube_name(object)); /* even if that is a UID */
    return copy;
}

void revive_withdraw_expansion(const char *resource, json_t *revived, const json_t *original)
{
    const json_t *capacity = json_at(original, "status", "capacity");
    json_t *requests = json_at(revived, "spec", "resources", "requests");
    if (!strcmp(resource, "persistentvolumeclaims") && capacity &&
        storage_size(requests) > storage_size(capacity))
        json_object_set(requests, "storage", json_at(capacity, "storage"));
}

const char *revive_release_allocation(json_t *service, const char *refusal)
{
    json_t *spec = json_at(service, "spec"), *port;
    size_t i;
    if (strstr(refusal, "spec.clusterIP") && json_at(spec, "clusterIP")) {
        drop(spec, "clusterIP", "clusterIPs");
        return "cluster IP";
    }
    if (!strcasestr(refusal, "nodePort"))
        return NULL;
    bool released = !json_object_del(spec, "healthCheckNodePort");
    json_array_foreach(json_at(spec, "ports"), i, port) released |= !json_object_del(port, "nodePort");
    return released ? "node port" : NULL;
}
