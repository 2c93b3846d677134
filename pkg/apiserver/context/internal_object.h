/* The cluster-scoped objects of katena.io that nodes keep for themselves, outside the API. Any thread. */
#ifndef KATENA_CONTEXT_INTERNAL_OBJECT_H
#define KATENA_CONTEXT_INTERNAL_OBJECT_H

#include "ledger/ledger.h"

#include <jansson.h>

#define INTERNAL_REVOCATIONS "revocations" /* by serial number */
#define INTERNAL_POD_RANGES "podranges"
#define INTERNAL_CURRENT "current"

bool internal_object_is_key(const struct resource_key *key, const char *resource);

/* The content at the head, the caller's, and the transaction that wrote it. NULL: there is no such object. */
json_t *internal_object_get(struct ledger *ledger, const char *resource, const char *name,
                            uint8_t tx_id[TX_ID_SIZE]);

/* Creates the object, or replaces the version of the transaction `before`, and waits until that is included.
 * ERR_EXISTS or ERR_STALE: another write came first. */
int internal_object_put(struct ledger *ledger, const char *resource, const char *name, const json_t *value,
                        const uint8_t *before, struct err *err);

#endif
