/* See admission_rebind.h. */
#include "admission/admission_rebind.h"

#include "admission/admission.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/feature_level.h"
#include "object/storage_rebind.h"
#include "object/storage_source.h"

#include <string.h>

/* An earlier release would start pods on the volume, and leave the request for ever. */
int admission_rebind_request(struct api_call *call, json_t *volume)
{
    if (!kube_annotation(volume, REBIND_RECORD) || kube_annotation(call->live, REBIND_RECORD) ||
        call_require_level(call, REBIND_LEVEL))
        return 0;
    return call_forbidden(
        call, admission_name(volume),
        "giving a claim another volume requires feature level %d, and " FEATURE_LEVEL_ADVICE, REBIND_LEVEL);
}

/* Validation refuses any other change of the volume, in the words of Kubernetes. */
int admission_rebind_claim(struct api_call *call, json_t *claim)
{
    const json_t *former = json_at(call->live, "spec", "volumeName");
    if (!json_equal(json_at(claim, "metadata", "annotations", REBIND_FORMER_VOLUME), former) ||
        json_equal(json_at(claim, "spec", "volumeName"), former) ||
        !strcmp(call->request->user.name, "system:serviceaccount:kube-system:" REBIND_ACCOUNT))
        return 0;
    return call_forbidden(
        call, admission_name(claim),
        "only `katena volume convert` and `katena volume swap` can change the volume of a claim");
}

int admission_source_finalizer(struct api_call *call, json_t *snapshot)
{
    if (!kube_has_finalizer(snapshot, SOURCE_FINALIZER) || kube_has_finalizer(call->live, SOURCE_FINALIZER) ||
        call_require_level(call, SOURCE_FINALIZER_LEVEL))
        return 0;
    return call_forbidden(call, admission_name(snapshot),
                          "the finalizer " SOURCE_FINALIZER
                          " requires feature level %d, and " FEATURE_LEVEL_ADVICE,
                          SOURCE_FINALIZER_LEVEL);
}
