/* See ephemeral_claim.h. */
#include "helpers/ephemeral_claim.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/storage.h"

#include <string.h>

static bool owns(const json_t *pod, const char *claim)
{
    json_t *volume;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        bool own;
        mem_auto char *name = storage_pod_claim(pod, volume, &own);
        if (own && !strcmp(name, claim))
            return true;
    }
    return false;
}

int ephemeral_claim_refuse(const json_t *pods, const char *claim, struct err *err)
{
    json_t *pod;
    size_t i;
    json_array_foreach(pods, i, pod)
    {
        if (owns(pod, claim))
            return err_set(err, ERR_INVALID,
                           "the claim %s is an ephemeral volume of the pod %s, and stopping that pod would "
                           "delete it: clone the claim, or change the pod's template",
                           claim, json_str_or_empty(pod, "metadata", "name"));
    }
    return 0;
}
