/* Each pod's ephemeral storage usage: what its containers wrote, their logs, and its emptyDir volumes. */
#ifndef KATENA_KUBELET_DISK_USAGE_H
#define KATENA_KUBELET_DISK_USAGE_H

#include "kubelet/kubelet_internal.h"

struct disk_usage {
    json_t *object;     /* the pod */
    json_t *containers; /* name to bytes: written layer and logs */
    json_t *volumes;    /* emptyDir's name to bytes */
    int64_t bytes;      /* of all */
    int64_t request;    /* ephemeral-storage that was asked for */
};

/* Measures the pods with containers that run, all or those that have a limit. *out is the caller's:
 * disk_usage_free. */
int disk_usage_measure(struct kubelet *k, bool limited, struct disk_usage **out, size_t *count,
                       struct err *err);
void disk_usage_free(struct disk_usage *usages, size_t count);

/* Whether a pod has a limit of what it may take: of a container's ephemeral-storage, or an emptyDir's
 * sizeLimit. Those of a critical pod are not enforced. */
bool disk_usage_is_limited(const json_t *pod);

/* Which of its limits a pod exceeds, in Kubernetes' words, the caller's; NULL: none. */
char *disk_usage_excess(const struct disk_usage *usage);

/* The one that is to go first: what takes more than it asked for, then by priority, then by what it takes
 * beyond its request. NULL: none may go. */
const struct disk_usage *disk_usage_worst(const struct disk_usage *usages, size_t count);

#endif
