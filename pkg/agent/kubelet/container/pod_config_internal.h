/*
 * Shared by the files that implement pod_config.h: helpers that build its messages, and the functions of
 * pod_isolation.c.
 */
#ifndef KATENA_KUBELET_POD_CONFIG_INTERNAL_H
#define KATENA_KUBELET_POD_CONFIG_INTERNAL_H

#include "base/mem.h"
#include "kubelet/container/pod_config.h"

#define NEW(type, init)                        \
    ({                                         \
        type *new_ = mem_alloc(sizeof(*new_)); \
        *new_ = (type)init;                    \
        new_;                                  \
    })

/* Appends to a repeated field: grows the array by one. */
#define APPEND(array, count, value)                                         \
    do {                                                                    \
        (array) = mem_reallocarray((array), (count) + 1, sizeof(*(array))); \
        (array)[(count)++] = (value);                                       \
    } while (0)

Cri__Pair *pod_config__pair(const char *key, const char *value);

/* Adds where the ids of the pod's user namespace, which begin at 0, are on the host. */
void pod_config__map_ids(Cri__IDMapping ***list, size_t *count, int range);

/* What isolates the pod, and one of its containers. */
Cri__LinuxPodSandboxConfig *pod_config__sandbox(const struct pod_config_context *context);
Cri__LinuxContainerSecurityContext *pod_config__security(const struct pod_config_context *context,
                                                         const struct pod_config_container *spec);

#endif
