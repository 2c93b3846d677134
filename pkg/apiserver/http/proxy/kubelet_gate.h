/*
 * Guards the access of requests to the kubelet, which starts after the API server and is freed before it.
 * Requests wait for a kubelet that is starting, and it is not freed while they use it. Any thread that may
 * block.
 */
#ifndef KATENA_HTTP_KUBELET_GATE_H
#define KATENA_HTTP_KUBELET_GATE_H

#include "client/kubelet_ops.h"

struct kubelet_gate;

/* coming: kubelet_gate_set will follow. */
struct kubelet_gate *kubelet_gate_new(bool coming);
void kubelet_gate_free(struct kubelet_gate *gate);

/* Both are borrowed. Without ops: there is none and none comes; returns when all have left. */
void kubelet_gate_set(struct kubelet_gate *gate, const struct api_kubelet_ops *ops, void *kubelet);

/* Whether there is a kubelet now. Does not block. */
bool kubelet_gate_is_open(struct kubelet_gate *gate);

/* What may be called with *kubelet until kubelet_gate_leave. NULL, and nothing to leave: there is no kubelet,
 * or it has not come in ten seconds. */
const struct api_kubelet_ops *kubelet_gate_enter(struct kubelet_gate *gate, void **kubelet);
void kubelet_gate_leave(struct kubelet_gate *gate);

#endif
