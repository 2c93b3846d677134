/*
 * Version skew in a cluster: what each node's release supports, and finishing an upgrade
 * (validator/upgrade.h).
 */
#ifndef KATENA_CLUSTER_UPGRADE_H
#define KATENA_CLUSTER_UPGRADE_H

#include "context/shared.h"

/* {"kind":"UpgradeStatus",…}: see docs/operations/upgrades.md. New. */
json_t *upgrade_status(struct api_server *server);

/* Raises the cluster's level to what all nodes can; ERR_CONFLICT says who can't, or that the upgrade is
 * finished already. Where there has been none, it can be repeated. */
int upgrade_finish(struct api_server *server, struct err *err);

/* Whether the programs of all other nodes serve a kind, be they live or not. */
bool upgrade_all_serve(struct api_server *server, const char *group, const char *resource);

#endif
