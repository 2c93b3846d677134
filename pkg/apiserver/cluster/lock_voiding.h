/* Collects the servers' confirmations that a lock is void (validator/voiding.h). It blocks. */
#ifndef KATENA_CLUSTER_LOCK_VOIDING_H
#define KATENA_CLUSTER_LOCK_VOIDING_H

#include "context/shared.h"

/* The request is {"group", "resource", "namespace", "name", "confirmations"}, and adds to those in the chain.
 * *out, the caller's, is {"missing": [SERVER]}. ERR_FORBIDDEN says why the lock cannot be voided. */
int lock_voiding_confirm(struct api_server *server, const json_t *request, json_t **out, struct err *err);

#endif
