/* See eviction.h. */
#include "helpers/partition/eviction.h"

#include "base/mem.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "object/condition.h"
#include "object/storage.h"

#include <string.h>

#define DISRUPTION "DisruptionTarget"
#define BY_TAINT "DeletionByTaintManager"
#define REASON_REMOVED "Removed"
#define REASON_RETURNED "NodeReturned"

const struct client_resource eviction_records = {"apps", "v1", "controllerrevisions"};

/* ---- pods and taints ---- */

static bool has_reason(const json_t *pod, const char *type, const char *reason)
{
    return !strcmp(json_str_or_empty(kube_condition(pod, type), "reason"), reason);
}

static int64_t transition_us(const json_t *pod, const char *type)
{
    return kube_time(json_str(kube_condition(pod, type), "lastTransitionTime"));
}

/* The node controller leaves it so; a kubelet gives a reason. */
static bool unready_with_its_node(const json_t *pod)
{
    return !strcmp(kube_condition_status(pod, "Ready"), "False") && has_reason(pod, "Ready", "") &&
           !strcmp(kube_condition_status(pod, "ContainersReady"), "True");
}

/* Releases up to 0.3.0 set no marker: a taint has evicted the pod after its node was lost, and nobody has
 * shortened the grace period since. */
static bool evicted_by_earlier_release(const json_t *pod)
{
    return has_reason(pod, DISRUPTION, BY_TAINT) && unready_with_its_node(pod) &&
           transition_us(pod, "Ready") <= transition_us(pod, DISRUPTION) &&
           json_equal(json_at(pod, "metadata", "deletionGracePeriodSeconds"),
                      json_at(pod, "spec", "terminationGracePeriodSeconds"));
}

bool pod_evicted_as_unreachable(const json_t *pod)
{
    if (!kube_deleting(pod))
        return false;
    if (!kube_condition(pod, EVICTION_CONDITION) || has_reason(pod, EVICTION_CONDITION, REASON_RETURNED))
        return evicted_by_earlier_release(pod);
    return !strcmp(kube_condition_status(pod, EVICTION_CONDITION), "True");
}

bool deletion_is_irrevocable(const json_t *object)
{
    return kube_deleting(object) &&
           !(json_at(object, "spec", "nodeName") && pod_evicted_as_unreachable(object));
}

int64_t pod_eviction_revoked(const json_t *pod)
{
    return has_reason(pod, EVICTION_CONDITION, REASON_RETURNED) ? transition_us(pod, EVICTION_CONDITION) : 0;
}

bool pod_has_stateful_owner(const json_t *pod)
{
    const json_t *owner = kube_controller(pod);
    const char *version = json_str_or_empty(owner, "apiVersion"), *kind = json_str_or_empty(owner, "kind");
    return (!strcmp(version, "apps/v1") && !strcmp(kind, "StatefulSet")) ||
           (!strcmp(version, "batch/v1") && !strcmp(kind, "Job"));
}

bool taint_is_suspicion(const json_t *taint)
{
    const char *key = json_str_or_empty(taint, "key");
    return !strcmp(key, EVICTION_UNREACHABLE_TAINT) || !strcmp(key, PARTITION_OUT_OF_SERVICE);
}

static void remove_condition(json_t *pod, const char *type)
{
    json_t *conditions = json_at(pod, "status", "conditions");
    for (size_t i = json_array_size(conditions); i-- > 0;)
        if (!strcmp(json_str_or_empty(json_array_get(conditions, i), "type"), type))
            json_array_remove(conditions, i);
}

/* reason and message may be NULL. */
static void set_condition(json_t *pod, const char *type, bool holds, const char *reason, const char *message,
                          int64_t now_us)
{
    json_t *condition = condition_update(json_object_ensure(pod, "status"),
                                         &(struct condition){type, holds, reason, message}, now_us);
    json_object_set_new(condition, "lastProbeTime", json_null());
    condition_date(condition, NULL, now_us);
}

void eviction_mark(json_t *pod, int64_t now_us)
{
    set_condition(pod, DISRUPTION, true, BY_TAINT, "Taint manager: deleting due to NoExecute taint", now_us);
    set_condition(pod, EVICTION_CONDITION, true, "NodeUnreachable",
                  "The eviction is revoked if the node returns while the pod still runs", now_us);
}

void eviction_mark_removed(json_t *pod)
{
    if (pod_evicted_as_unreachable(pod))
        json_set_str(kube_condition(pod, EVICTION_CONDITION), "reason", REASON_REMOVED);
    json_set_str(json_object_ensure(pod, "status"), "phase", "Failed");
}

void eviction_confirm(json_t *pod, int64_t now_us)
{
    set_condition(pod, EVICTION_CONDITION, false, "Deleted", "The pod was deleted after its eviction",
                  now_us);
}

void eviction_unmark(json_t *pod, int64_t now_us)
{
    json_t *metadata = json_object_get(pod, "metadata"), *status = json_object_get(pod, "status");
    json_object_del(metadata, "deletionTimestamp");
    json_object_del(metadata, "deletionGracePeriodSeconds");
    if (has_reason(pod, EVICTION_CONDITION, REASON_REMOVED) &&
        !strcmp(json_str_or_empty(status, "phase"), "Failed"))
        json_set_str(status, "phase", "Running");
    /* In the same write, so that it serves again before its replacement is removed. */
    if (unready_with_its_node(pod))
        set_condition(pod, "Ready", true, NULL, NULL, now_us);
    remove_condition(pod, DISRUPTION);
    set_condition(pod, EVICTION_CONDITION, false, REASON_RETURNED,
                  "The node returned while the pod still ran", now_us);
}

/* ---- for controllers ---- */

static int delete_as(struct client *client, const json_t *pod, const char *manager, json_t *options,
                     struct err *err)
{
    json_object_set_new(options, "preconditions", json_pack("{ss}", "uid", kube_uid(pod)));
    const struct client_request request = {.verb = CLIENT_DELETE,
                                           .resource = kube_pods,
                                           .namespace = kube_namespace(pod),
                                           .name = kube_name(pod),
                                           .body = options,
                                           .field_manager = manager};
    int rc = client_do(client, &request, NULL, err);
    return rc == ERR_NOT_FOUND || rc == ERR_CONFLICT ? 0 : rc;
}

int eviction_request(struct client *client, const json_t *pod, struct err *err)
{
    json_auto_t *options = json_object();
    return delete_as(client, pod, EVICTION_MANAGER_EVICT, options, err);
}

int eviction_remove(struct client *client, const json_t *pod, struct err *err)
{
    json_auto_t *options = json_pack("{si}", "gracePeriodSeconds", 0);
    return delete_as(client, pod, EVICTION_MANAGER_REMOVE, options, err);
}

static int append_if_kept(struct client *client, const char *namespace, const char *claim_name,
                          json_t *volumes, struct err *err)
{
    static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};
    static const struct client_resource persistent = {"", "v1", "persistentvolumes"};
    json_auto_t *claim = NULL, *volume = NULL;
    int rc = client_get_lean(client, &claims, namespace, claim_name, &claim, err);
    const char *name = json_str_or_empty(claim, "spec", "volumeName");
    if (!rc && *name)
        rc = client_get_lean(client, &persistent, NULL, name, &volume, err);
    if (volume && storage_is_kept(volume))
        json_array_append(volumes, volume);
    return rc;
}

int pod_kept_volumes(struct client *client, const json_t *pod, json_t *volumes, struct err *err)
{
    const json_t *sources = json_at(pod, "spec", "volumes");
    int rc = 0;
    for (size_t i = 0; (!rc || rc == ERR_NOT_FOUND) && i < json_array_size(sources); i++) {
        bool own;
        mem_auto char *claim = storage_pod_claim(pod, json_array_get(sources, i), &own);
        if (claim)
            rc = append_if_kept(client, kube_namespace(pod), claim, volumes, err) ?: rc;
    }
    return rc;
}

/* ---- for the pod's node ---- */

int eviction_find_removed(struct client *client, const char *namespace, const char *uid, json_t **out,
                          struct err *err)
{
    const struct client_request request = {.verb = CLIENT_GET,
                                           .resource = kube_pods,
                                           .namespace = namespace,
                                           .name = uid,
                                           .extent = CLIENT_LEAN,
                                           .field_manager = EVICTION_MANAGER_FIND};
    return client_do(client, &request, out, err);
}

static int update_as(struct client *client, const json_t *pod, const char *manager, json_t **out,
                     struct err *err)
{
    const struct client_request request = {.verb = CLIENT_UPDATE,
                                           .resource = kube_pods,
                                           .subresource = "status",
                                           .namespace = kube_namespace(pod),
                                           .name = kube_name(pod),
                                           .body = pod,
                                           .extent = CLIENT_LEAN,
                                           .field_manager = manager};
    return client_do(client, &request, out, err);
}

int eviction_revoke(struct client *client, const json_t *pod, json_t **out, struct err *err)
{
    return update_as(client, pod, EVICTION_MANAGER_REVOKE, out, err);
}

int eviction_restore(struct client *client, const json_t *pod, json_t **out, struct err *err)
{
    return update_as(client, pod, EVICTION_MANAGER_RESTORE, out, err);
}
