/*
 * Orders and renews certificates by ACME, and stores them as Secrets (docs/networking/ingress-https.md). One
 * node of the cluster does that, on a thread of its own, since an order takes seconds or minutes. Each
 * attempt is first written to the record (record.h), over the version that was read, so two nodes never both
 * begin it.
 */
#ifndef KATENA_INGRESS_ACME_ACME_H
#define KATENA_INGRESS_ACME_ACME_H

#include "client/client.h"

struct acme;

/* The client is borrowed until the stop. */
struct acme *acme_start(struct client *client, const char *node);

/* Replaces what is wanted: the orders and settings of a plan, which are copied. orders NULL: another node is
 * responsible. Any thread. */
void acme_update(struct acme *acme, const json_t *orders, const json_t *settings);

void acme_stop(struct acme *acme); /* cancels an order that is under way; NULL is fine */

#endif
