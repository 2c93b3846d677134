/*
 * The partition policy label of a ServiceAccount. It gives up a guarantee that the namespace's own label
 * controls, so setting it takes the right to label the namespace.
 */
#include "admission/plugins.h"

#include "admission/admission.h"
#include "client/partition.h"
#include "helpers/partition/partition_rule.h"

#include <string.h>

static bool may_change_namespace(struct api_call *call, const char *verb)
{
    const struct rbac_attributes right = {.verb = verb,
                                          .group = "",
                                          .resource = "namespaces",
                                          .subresource = "",
                                          .namespace = call->request->namespace,
                                          .name = call->request->namespace};
    struct err refusal;
    return !api_authorize(call->server, &call->request->user, &right, &refusal);
}

int admission_account_policy(struct api_call *call, json_t *object)
{
    const json_t *label = json_at(object, "metadata", "labels", PARTITION_POLICY_LABEL);
    if (!label ||
        json_equal(label, json_at(call->admission.old, "metadata", "labels", PARTITION_POLICY_LABEL)))
        return 0;
    if (strcmp(json_or_empty_(label), partition_policy_name(PARTITION_AVAILABLE)) != 0)
        return call_forbidden(call, admission_name(object),
                              "the label " PARTITION_POLICY_LABEL " of a ServiceAccount can only be "
                              "Available; label the namespace for another policy");
    if (may_change_namespace(call, "patch") || may_change_namespace(call, "update"))
        return 0;
    return call_forbidden(call, admission_name(object),
                          "setting the label " PARTITION_POLICY_LABEL
                          " takes the right to label the namespace");
}
