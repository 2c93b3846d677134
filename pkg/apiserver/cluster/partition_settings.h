/* The partition policy and the witness, as administrators see and change them (docs/concepts/partitions.md).
 * Any thread but a callback of the ledger. */
#ifndef KATENA_CLUSTER_PARTITION_SETTINGS_H
#define KATENA_CLUSTER_PARTITION_SETTINGS_H

#include "context/partition_config.h"
#include "context/shared.h"

/* What is wrong with the settings: a new array of {"message", "remedy"}. outdated has the names of the
 * members that run an earlier release; NULL: those of which the config says so. */
json_t *partition_settings_warnings(const struct partition_config *config, const json_t *outdated);

/* *out is the answer to GET /katena/v1/partition, the caller's. */
int partition_settings_status(struct api_server *server, json_t **out, struct err *err);

/* request has any of "policy", "witness" and "consistency". The change is included on return, and counts once
 * it is final. */
int partition_settings_change(struct api_server *server, json_t *request, struct err *err);

#endif
