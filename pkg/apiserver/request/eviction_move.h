/*
 * Draining by live migration: evicting a pod with MOVE_ANNOTATION from a cordoned node creates a Move.
 *
 * A draining client retries after 429, and treats 404 as "the pod is gone". So these are the responses during
 * the migration and after it; 201 would make the client wait for a deletion. call->live is the pod.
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
