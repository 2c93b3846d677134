/* Shows and changes the committee (docs/operations/committee.md). Any thread, but not a callback of the
 * ledger. */
#ifndef KATENA_CLUSTER_COMMITTEE_SETTINGS_H
#define KATENA_CLUSTER_COMMITTEE_SETTINGS_H

#include "context/shared.h"

/* The answer to GET /katena/v1/committee, the caller's. */
json_t *committee_settings_status(struct api_server *server);

/* Enables the committee, or changes the settings that the request has. Waits until that is included.
 * ERR_CONFLICT: the upgrade is not finished. ERR_UNAVAILABLE: this node has no quorum. */
int committee_settings_change(struct api_server *server, const json_t *request, struct err *err);

/* Before a server of this feature level is registered, and again afterwards, since others may have joined
 * meanwhile. Enables the committee if the cluster was created with that default and outgrows it. If that
 * fails, the server joins as a voter. */
void committee_settings_admit(struct api_server *server, uint32_t level, bool registered);

/* What to do about a committee that has no quorum; NULL: it has one, or there is none. The caller's. */
char *committee_settings_remedy(struct api_server *server);

#endif
