/*
 * Scale to zero in mode Memory: checkpoints the containers of a sleeping pod to the disk, ends them, and
 * restores them into the same sandbox. Whatever fails, the containers stop and start as usual instead. On the
 * pod's task.
 *
 *     <pod>/sleep/ID/          this run was ended for the sleep, so the next one is no restart
 *     <pod>/sleep/ID/layer     its writable layer; the checkpoint is complete once this exists
 *     <pod>/sleep/ID/memory/   CRIU's images
 */
#ifndef KATENA_KUBELET_HIBERNATE_H
#define KATENA_KUBELET_HIBERNATE_H

#include "kubelet/pod_sync_internal.h"

/* Begins a turn: repairs what the end of an earlier kubelet has interrupted. False: the pod has to be left
 * alone, because that kubelet's CRIU still runs. */
bool hibernate_recover(struct turn *turn);

/* Before each plan: sets view->asleep and view->stopping, and why the containers wait. */
void hibernate_view(struct turn *turn, struct pod_plan_view *view);

/* Ends a turn: takes the checkpoint, once the API shows that the pod is not ready. */
void hibernate_save(struct turn *turn);

/* Before and after the start of a container that was just created. If the second returns true, the start was
 * a restore: no hook is to run, and its probes have been resumed. */
void hibernate_order_restore(struct kubelet_container *c);
bool hibernate_finish_restore(struct kubelet_container *c, const json_t *object);

#endif
