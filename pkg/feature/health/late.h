/*
 * Periodic tasks that have missed their deadline (base/deadline.h), as Node conditions, problems and metrics.
 * Any thread. The caller owns the results.
 */
#ifndef KATENA_HEALTH_LATE_H
#define KATENA_HEALTH_LATE_H

#include "base/buf.h"

#include <jansson.h>
#include <stdint.h>

/* The late tasks of this process that have no condition of their own, as the keys of an object. */
json_t *late_tasks(void);

/* The array of conditions that a Node has to be patched with so that it shows exactly these tasks as late. */
json_t *late_condition_changes(const json_t *node, json_t *tasks, int64_t now_us);

/* Adds a trouble for each task that a Node shows as late. */
void late_judge_node(json_t *problems, const json_t *node);
/* Adds those of this process that are missing: a node may have no Node, or be unable to write it. */
void late_judge_self(json_t *problems, const char *node_name);

void late_metrics(struct buf *out);

#endif
