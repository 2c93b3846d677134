/*
 * A drain that keeps state: the eviction of a pod with MOVE_ANNOTATION from a cordoned node makes a Move.
 *
 * Who drains asks again after 429, and takes 404 for "it is gone". So these are the answers while the pod
 * moves, and when it has left; 201 would have him wait for a deletion. call->live is the pod.
 */
#ifndef KATENA_REQUEST_EVICTION_MOVE_H
#define KATENA_REQUEST_EVICTION_MOVE_H

#include "context/call.h"

/* Fails with such an answer. Otherwise *move, the caller's, is what to make instead of deleting the pod, or
 * NULL. */
int eviction_move_plan(struct api_call *call, json_t **move);
/* Ends the call. The request is then handled again, and finds the Move. */
int eviction_move_create(struct api_call *call, json_t *move);

#endif
