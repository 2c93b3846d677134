/* Reads cluster-scoped objects at the head, without permission checks. Results are the caller's. Any thread.
 */
#ifndef KATENA_BILLING_OBJECTS_H
#define KATENA_BILLING_OBJECTS_H

#include "client/client.h"
#include "context/shared.h"

extern const struct client_resource billing_accounts, billing_statements;

/* An array in byte order, which for Statements is from the oldest to the newest. */
json_t *billing_names(struct api_server *server, const struct client_resource *resource);
/* NULL: there is none. */
json_t *billing_get(struct api_server *server, const struct client_resource *resource, const char *name);
json_t *billing_newest_statement(struct api_server *server);

#endif
