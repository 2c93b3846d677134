/*
 * Raises the cluster's feature level (validator/upgrade.h). Where no server has run an earlier release, the
 * first feature that needs a level raises it, as far as ledger_available_level. Elsewhere that would prevent
 * a rollback, and is left to `katena upgrade finish`.
 *
 * Any thread but the ledger's. The first two wait for a block, so the caller holds no snapshot.
 */
#ifndef KATENA_CONTEXT_FEATURE_LEVEL_H
#define KATENA_CONTEXT_FEATURE_LEVEL_H

#include "context/call.h"

/* The end of the message for a level that is not available. */
#define FEATURE_LEVEL_ADVICE \
    "an earlier release has run in this cluster: upgrade all servers, and run `katena upgrade finish`"

/* For a level that the caller has checked the servers for. ERR_CONFLICT: the cluster has it already, or a
 * Node has an annotation that the level reserves for agents. */
int feature_level_raise(struct api_server *server, uint32_t level, struct err *err);

/* Before the first use of a feature, which the message names. ERR_CONFLICT: the level is not available. */
int feature_level_require(struct api_server *server, uint32_t level, const char *feature, struct err *err);

/* For a write of the API. False: the level is not available. Otherwise it is raised just before the write is
 * submitted, so not by a dry run, or by a request that admission refuses. */
bool call_require_level(struct api_call *call, uint32_t level);

#endif
