/*
 * A Helm command may still be running when a merge drops its revision (docs/concepts/partitions.md). It
 * updates its record without a resourceVersion, and would overwrite the other side's revision of that number,
 * which is the one that is installed.
 */
#include "admission/admission.h"

#include "client/kube.h"
#include "helm/record.h"
#include "object/registry.h"

/* Whether a Conflict is about any record of the same release. */
static bool has_conflict(struct api_call *call, const char *name)
{
    json_auto_t *conflicts = NULL;
    size_t len = (size_t)(strrchr(name, '.') - name) + 1;
    if (call_find_all(call, registry_by_resource("katena.io", NULL, "conflicts"), &conflicts))
        return false;
    for (size_t i = 0; i < json_array_size(conflicts); i++) {
        const char *other = json_str_or_empty(json_array_get(conflicts, i), "object", "name");
        if (!strncmp(other, name, len) && !strchr(other + len, '.'))
            return true;
    }
    return false;
}

int admission_helm_record(struct api_call *call, json_t *record)
{
    const char *name = kube_name(record), *resource = call->kind->plural;
    if (strncmp(name, HELM_RECORD_PREFIX, strlen(HELM_RECORD_PREFIX)) != 0 || !has_conflict(call, name))
        return 0;
    json_auto_t *before = helm_record_summary(resource, call->admission.old);
    json_auto_t *after = helm_record_summary(resource, record);
    if (!before || !after || json_equal(json_at(before, "deployed"), json_at(after, "deployed")))
        return 0;
    return call_conflict(call, name,
                         "this is the revision of another Helm command, which prevailed when a network "
                         "partition healed; see kubectl get conflicts, and run the command again");
}
