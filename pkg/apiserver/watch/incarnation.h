/*
 * Isolates the history of recreated namespaces. A namespace that is deleted and created again may belong to
 * another tenant, so permissions in it must not give access to the history of the earlier namespace of that
 * name.
 */
#ifndef KATENA_WATCH_INCARNATION_H
#define KATENA_WATCH_INCARNATION_H

#include "context/call.h"

/* Whether a list or watch of one namespace must not start at position rv: the namespace was created later (or
 * that cannot be ruled out), and the user may not read the kind in all namespaces. Any thread. */
bool incarnation_hides(const struct api_call *call, uint64_t rv);

#endif
