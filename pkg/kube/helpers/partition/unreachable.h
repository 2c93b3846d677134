/*
 * Nodes that are unreachable from this node. It is unknown what runs on them, and a pod that must not run
 * twice has to wait until that is known.
 */
#ifndef KATENA_HELPERS_UNREACHABLE_H
#define KATENA_HELPERS_UNREACHABLE_H

#include "client/client.h"

/* *names: an object with a member for each, the caller's, also after a failure. *doubtful: one of them has
 * not been found lost yet. It may be back in a moment, with what was done there meanwhile. */
int unreachable_find(struct client *client, json_t **names, bool *doubtful, struct err *err);
/* The same of Nodes that have been read. */
json_t *unreachable_among(struct client *client, const json_t *nodes, bool *doubtful);

/* Whether a pod must not run twice: it is a StatefulSet's. */
bool unreachable_matters(const json_t *pod);

#endif
