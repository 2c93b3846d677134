/*
 * Self-fencing under the partition policy Strict: pods that must not run twice are stopped before the
 * majority replaces them, and start only while the node is in contact with it (fence_plan.h). A watchdog
 * process stops them when katena cannot (fence_watchdog.h). Without such pods there is no timer, no file and
 * no watchdog.
 *
 * Threads: functions that take a pod run on its task; the others on any thread.
 */
#ifndef KATENA_KUBELET_FENCE_H
#define KATENA_KUBELET_FENCE_H

#include "kubelet/pod_sync_internal.h"

#define FENCE_MESSAGE "The partition policy is Strict, and the node has no contact with the majority"

struct fence *fence_new(struct kubelet *k);
void fence_free(struct fence *fence); /* after the pool has stopped; the watchdog stays */

void fence_view_changed(void *fence); /* a client_members_fn */
void fence_note_node(struct fence *fence, const json_t *node);

/* Whether the pod's containers are to be stopped, and none started. Ends a pod that is not restarted always.
 */
bool fence_holds(struct turn *turn);

/* Between the creation of a container and its start: hands it to the watchdog, if the pod is one to be
 * fenced. After an error it must not start. */
int fence_admit_container(struct kubelet_pod *pod, const json_t *object, struct err *err);

/* Before a sandbox is made: whether the pod has to wait for the majority to confirm it, because it may have
 * been replaced while the node was off. Under Strict that applies to the stateful pods of an agent that does
 * not fence, and under Safe to pods with a replicated volume. Blocks. */
bool fence_delays_start(struct kubelet_pod *pod, const json_t *object);

#endif
