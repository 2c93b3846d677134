/* The user that a pod's containers run as (runAsUser), who also owns its projected tokens. Pure. */
#ifndef KATENA_VOLUME_POD_USER_H
#define KATENA_VOLUME_POD_USER_H

#include <jansson.h>
#include <stdint.h>

/* The user of a container: from its securityContext, else the pod's; -1: the image's. */
int64_t pod_user_of(const json_t *pod, const json_t *container);
/* The user that the specification gives to all containers; -1: to one of them another, or none. */
int64_t pod_user_common(const json_t *pod);

#endif
