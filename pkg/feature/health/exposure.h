/*
 * What the thief of a node has seen, and what may have been changed with its keys
 * (docs/security/threat-model.md). Whoever has those keys can choose user names, owners and the timestamps in
 * objects, so changes are found only by their content and by their position in the chain. It reads the whole
 * history: not on an HTTP thread.
 */
#ifndef KATENA_HEALTH_EXPOSURE_H
#define KATENA_HEALTH_EXPOSURE_H

#include "history/history.h"

/* Of deleted Secrets, of an agent's pods, of volumes, and of the deleted objects of each resource. */
#define EXPOSURE_ITEMS_MAX 20000

/* The report on a present or former node, the caller's. since_us 0: without changes. The user has to be
 * allowed to list everything. */
int exposure_report(struct api_server *server, const struct api_user *user, const char *node,
                    int64_t since_us, json_t **out, struct err *err);

/* One part of it: sets "changes" and "locks", and appends to "warnings". */
void exposure_add_changes(json_t *report, struct api_server *server, struct history *history,
                          int64_t since_us);

#endif
