/*
 * The request for an automatic upgrade (the "order"), as the data of the ConfigMap kube-system/katena-update.
 * Pure.
 *
 *   release, signature       release.h
 *   source                   the node that has the binaries first
 *   window, trial, timeout   as `katena upgrade start` takes them
 *   node.NAME                that node's progress; each writes its own, so that partitions merge
 *   failed                   why a node rolled back; no other node begins then
 *
 * A user who may write it chooses only the time, and one of the signed releases.
 */
#ifndef KATENA_AUTOUPGRADE_ORDER_H
#define KATENA_AUTOUPGRADE_ORDER_H

#include "base/err.h"

#include <jansson.h>
#include <stdint.h>

#define ORDER_NAMESPACE "kube-system"
#define ORDER_NAME "katena-update"
#define ORDER_SHELF "update"
#define ORDER_NODE "node."

#define ORDER_READY "ready"
#define ORDER_TRYING "trying"
#define ORDER_DONE "done"

struct order_times {
    int opens_s, closes_s; /* since midnight; the same: always */
    int64_t trial_us, timeout_us;
};
int order_read_times(struct order_times *out, const json_t *data, struct err *err);

/* How long it is from a time of day until the window is open; 0: it is. */
int order_wait_s(const struct order_times *times, int now_s);

/* {NAME: how far} of all nodes but one; the source is among them in any case. The caller's. */
json_t *order_others(const json_t *data, const char *node);

#endif
