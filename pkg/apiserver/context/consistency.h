/*
 * Where every client gets Kubernetes' guarantees (docs/concepts/consistency.md): its reads are confirmed by a
 * quorum and its writes are final, unless the server has established that it is cut off (ledger/contact.h).
 * programs.h has what applies then.
 *
 * Any thread; nothing blocks, unless it says so.
 */
#ifndef KATENA_CONTEXT_CONSISTENCY_H
#define KATENA_CONTEXT_CONSISTENCY_H

#include "context/call.h"

/* Whether that holds for a user's requests in a namespace (NULL or "": outside of any). It does not on a
 * single server, which needs no confirmation. user NULL: it is not known. */
bool consistency_applies(struct api_server *server, const char *user, const char *namespace);

/* Whether this server does not know yet if its state is current, so its controllers must not act on it. */
bool consistency_is_in_doubt(struct api_server *server);

/* From the start to the stop, all transactions to which it applies are staged, whoever submits them. Both
 * wait for the ledger's core. */
void consistency_start(struct api_server *server);
void consistency_stop(struct api_server *server);

/* ERR_UNAVAILABLE, for a request that a connected quorum has not confirmed. */
int consistency_refuse(struct api_server *server, struct err *err);

#endif
