/*
 * What only the kubelet knows of a pod, and needs after a crash: why it has stopped a container, and why it
 * has ended the pod. Each is synced to the pod's directory before any container gets a signal. A failure to
 * write is logged and stops nothing, since a full disk may be the very reason for the end.
 *
 * For the pod's task.
 */
#ifndef KATENA_KUBELET_POD_RECORDS_H
#define KATENA_KUBELET_POD_RECORDS_H

#include "kubelet/state.h"

#define POD_REASON_EVICTED "Evicted"
#define POD_END_RECORD "ended.json" /* in the pod's directory */

struct pod_end {
    const char *reason, *message;
    bool is_disruption; /* the pod is not at fault, which a Job's podFailurePolicy can ask about */
};

/* Notes that the container's current instance does not end by itself. */
void pod_record_interruption(struct kubelet_container *c);
bool pod_has_interrupted(const struct kubelet_container *c, const char *id);

/* Makes the pod fail for this reason, whatever its containers exit with. The texts are copied. */
void pod_record_end(struct kubelet_pod *pod, struct pod_end end);
/* Applies the record of an earlier process, if there is one. */
void pod_read_end(struct kubelet_pod *pod);

#endif
