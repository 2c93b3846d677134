/*
 * Delivers alerts (alert_plan.h) to all receivers. Each has a queue and a thread, so a slow one delays no
 * other. A message that a receiver rejects is shortened, and finally dropped; it is never retried unchanged.
 * A receiver that accepts nothing in time misses the deadline "AlertDelivery" (base/deadline.h).
 */
#ifndef KATENA_ALERT_OUTBOX_H
#define KATENA_ALERT_OUTBOX_H

#include "alert/alerts.h"

#include <jansson.h>

#define ALERT_TASK "AlertDelivery"

struct outbox;

/* options and node outlive it. retry_us: the first pause after a failure. limit_us: how long a message may
 * stay undelivered. */
struct outbox *outbox_start(const struct alert_options *options, const char *node, int64_t retry_us,
                            int64_t limit_us);
/* From any thread: ends all sending, and outbox_send's wait. */
void outbox_interrupt(struct outbox *outbox);
void outbox_free(struct outbox *outbox); /* after outbox_interrupt */

/* Waits until one receiver has the message; it stays queued for the others. Otherwise it is withdrawn:
 * ERR_INVALID if all have rejected it, else ERR_UNAVAILABLE. One thread at a time. */
int outbox_send(struct outbox *outbox, const json_t *alerts);

#endif
