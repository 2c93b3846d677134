/* See statefulset_storage.h. */
#include "controller/apps/statefulset_storage.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/apps/statefulset_claims.h"
#include "controller/ownership.h"

#include <string.h>

static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};

/* Claims that are to be made, and for each the name of its pod. */
struct missing {
    json_t *claims, *pods;
};

static int find_claim(struct controller *self, const json_t *wanted, json_t **found, struct err *err)
{
    struct err why = {0};
    int rc = client_get(self->client, &claims, kube_namespace(wanted), kube_name(wanted), found, &why);
    if (rc && rc != ERR_NOT_FOUND)
        *err = why;
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* ---- pods that there are ---- */

static int settle_owners(struct controller *self, const struct statefulset_view *view, const json_t *pod,
                         const json_t *claim, struct err *err)
{
    json_auto_t *set_reference = controller_reference(self, view->set);
    json_auto_t *pod_reference = kube_controller_ref("v1", "Pod", pod);
    json_auto_t *owners = statefulset_claim_owners(view->set, claim, set_reference, pod_reference,
                                                   !statefulset_wants(view->set, pod));
    if (kube_deleting(claim) || kube_equal(json_at(claim, "metadata", "ownerReferences"), owners))
        return 0;
    int rc = ownership_check_owner(self->client, &self->own->resource, view->set, err);
    if (rc)
        return rc;
    json_auto_t *patch = json_pack("{s{ss ss* sO}}", "metadata", "uid", kube_uid(claim), "resourceVersion",
                                   json_str(claim, "metadata", "resourceVersion"), "ownerReferences", owners);
    rc = client_patch(self->client, &claims, NULL, kube_namespace(claim), kube_name(claim),
                      CLIENT_PATCH_MERGE, patch, NULL, err);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int keep_claims(struct controller *self, const struct statefulset_view *view, const json_t *pod,
                       struct missing *missing, struct err *err)
{
    json_auto_t *wanted = statefulset_claims(view->set, statefulset_number(view->set, pod));
    bool waits = kube_pod_active(pod) && !strcmp(json_str_or_empty(pod, "status", "phase"), "Pending");
    size_t i;
    json_t *claim;
    json_array_foreach(wanted, i, claim)
    {
        json_auto_t *found = NULL;
        int rc = find_claim(self, claim, &found, err);
        if (!rc && found)
            rc = settle_owners(self, view, pod, found, err);
        if (rc)
            return rc;
        if (found || !waits)
            continue;
        json_array_append(missing->claims, claim);
        json_array_append_new(missing->pods, json_string(kube_name(pod)));
    }
    return 0;
}

/* ---- pods that are made ---- */

static int prepare_claims(struct controller *self, const json_t *set, int64_t number, struct missing *missing,
                          struct err *err)
{
    json_auto_t *wanted = statefulset_claims(set, number);
    mem_auto char *pod = mem_printf("%s-%lld", kube_name(set), (long long)number);
    size_t i;
    json_t *claim;
    json_array_foreach(wanted, i, claim)
    {
        json_auto_t *found = NULL;
        int rc = find_claim(self, claim, &found, err);
        if (!rc && found && statefulset_claim_goes(found, pod)) {
            rc = err_set(err, ERR_CONFLICT, "pvc %s is being deleted", kube_name(claim));
            self->type->tell(self, set, &(struct pod_change){"create", pod, err});
        }
        if (rc)
            return rc;
        if (found)
            continue;
        json_array_append(missing->claims, claim);
        json_array_append_new(missing->pods, json_string(pod));
    }
    return 0;
}

static int note_created(struct controller *self, const json_t *set, const json_t *claim, const json_t *pod,
                        const struct err *err)
{
    if (!err->code)
        controller_record(self, set, EVENT_NORMAL, "SuccessfulCreate",
                          "Create Claim %s Pod %s in StatefulSet %s success", kube_name(claim),
                          json_string_value(pod), kube_name(set));
    else if (err->code != ERR_EXISTS && !kube_namespace_terminating(err))
        controller_record(self, set, EVENT_WARNING, "FailedCreate",
                          "Create Claim %s for Pod %s in StatefulSet %s failed error: %s", kube_name(claim),
                          json_string_value(pod), kube_name(set), err->message);
    return err->code == ERR_EXISTS ? 0 : err->code;
}

static int create_claims(struct controller *self, const json_t *set, const struct missing *missing,
                         struct err *err)
{
    size_t count = json_array_size(missing->claims), i;
    mem_auto struct client_call *calls = mem_calloc(count + 1, sizeof(*calls));
    int rc = 0;
    json_t *claim;
    json_array_foreach(missing->claims, i, claim) calls[i] = (struct client_call){
        .no_out = true,
        .request = {
            .verb = CLIENT_CREATE, .resource = claims, .namespace = kube_namespace(set), .body = claim}};
    client_do_all(self->client, calls, count);
    json_array_foreach(missing->claims, i, claim)
    {
        if (note_created(self, set, claim, json_array_get(missing->pods, i), &calls[i].err) && !rc)
            rc = err_set(err, calls[i].err.code, "%s", calls[i].err.message);
    }
    return rc;
}

int statefulset_store(struct controller *self, const struct statefulset_view *view,
                      const struct statefulset_plan *plan, struct err *err)
{
    if (!json_array_size(json_at(view->set, "spec", "volumeClaimTemplates")))
        return 0;
    struct missing missing = {json_array(), json_array()};
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(view->pods); i++)
        rc = keep_claims(self, view, json_array_get(view->pods, i), &missing, err);
    for (size_t i = 0; !rc && i < json_array_size(plan->create); i++)
        rc = prepare_claims(self, view->set, json_integer_value(json_array_get(plan->create, i)), &missing,
                            err);
    if (!rc)
        rc = create_claims(self, view->set, &missing, err);
    json_decref(missing.claims);
    json_decref(missing.pods);
    return rc;
}
