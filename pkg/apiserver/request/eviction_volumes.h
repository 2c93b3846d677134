/* A drain leaves a pod running until its mirrored volumes can move, as it does for a disruption budget. */
#ifndef KATENA_REQUEST_EVICTION_VOLUMES_H
#define KATENA_REQUEST_EVICTION_VOLUMES_H

#include "context/call.h"

/* call->live is the pod. ERR_TOO_MANY, after which a draining client retries: it has to wait. */
int eviction_check_volumes(struct api_call *call);

#endif
