/* ValidatingAdmissionPolicies: status.typeChecking is worked out once for each generation. Keys: their names.
 */
#include "controller/manager_internal.h"

#include "cel/policy.h"
#include "codec/json.h"

static const struct client_resource policies = {"admissionregistration.k8s.io", "v1",
                                                "validatingadmissionpolicies"};

static bool is_checked(const json_t *policy)
{
    return json_int_or(0, policy, "status", "observedGeneration") ==
           json_int_or(0, policy, "metadata", "generation");
}

static void admission_policy_event(struct controller *self, const struct watched *kind,
                                   enum client_event event, const json_t *object)
{
    if (kind == self->own && event != CLIENT_DELETED && !is_checked(object))
        controller_add_object(self, object);
}

static int admission_policy_sync(struct controller *self, const struct sync_in *in, int64_t *again_us,
                                 struct err *err)
{
    (void)again_us;
    json_auto_t *policy = NULL;
    int rc = client_get(self->client, &policies, NULL, in->key, &policy, err);
    if (rc || is_checked(policy))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    kind_set_auto const struct kind_set *kinds = client_kinds(self->client);
    json_t *status = json_object_ensure(policy, "status");
    json_set_int(status, "observedGeneration", json_int_or(0, policy, "metadata", "generation"));
    json_object_set_new(status, "typeChecking", cel_policy_check_types(json_at(policy, "spec"), kinds));
    return client_update(self->client, &policies, "status", policy, NULL, err);
}

const struct controller_type admission_policy_controller = {
    .name = "validatingadmissionpolicy-status",
    .account = "validatingadmissionpolicy-status-controller",
    .size = sizeof(struct controller),
    .kind = &policies,
    .event = admission_policy_event,
    .sync = admission_policy_sync,
};
