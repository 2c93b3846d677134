/*
 * The settler makes the payments of the cluster on one node, and on every node keeps unpaid blocks from being
 * pruned. Until there is a PriceList, it is one watch and has no thread. Start and stop it on one thread.
 */
#ifndef KATENA_BILLING_SETTLER_H
#define KATENA_BILLING_SETTLER_H

#include "client/client.h"
#include "context/shared.h"

struct settler;

/* watcher is a client that may watch everything. Both arguments have to outlive the settler. */
struct settler *settler_start(struct api_server *server, struct client *watcher);
void settler_stop(struct settler *settler); /* takes NULL */

#endif
