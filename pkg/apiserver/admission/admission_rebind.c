/* See admission_rebind.h. */
#include "admission/admission_rebind.h"

#include "admission/admission.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/feature_level.h"
#include "object/storage_source.h"

#include <string.h>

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
