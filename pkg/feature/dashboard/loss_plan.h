/* What a claim would lose if the node of its volume died now. Pure. */
#ifndef KATENA_DASHBOARD_LOSS_PLAN_H
#define KATENA_DASHBOARD_LOSS_PLAN_H

#include <jansson.h>

/* volume: NULL if the claim has none. nodes: an array of all Nodes. The result is the caller's:
 *
 *     "loses"    Nothing, SinceCopy, SinceBackup, Everything, or Unknown for a driver's volume
 *     "since"    the time of that copy
 *     "message"  all of it for people */
json_t *claim_loss(const json_t *claim, const json_t *volume, const json_t *nodes);

#endif
