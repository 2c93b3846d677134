/*
 * Revoked client certificates (docs/internals/chain-format.md, "Revocations and pod ranges"). Each is an
 * object of the chain that the API does not serve, so nothing deletes it. A node keeps the serial numbers in
 * a set that only grows, so a revocation also holds between a reorg and its replay. Any thread.
 */
#ifndef KATENA_REQUEST_REVOCATIONS_H
#define KATENA_REQUEST_REVOCATIONS_H

#include "context/shared.h"

struct revocations;

/* Subscribes to the ledger, and is freed when the subscriptions have ended. */
struct revocations *revocations_start(struct ledger *ledger);
void revocations_free(struct revocations *revocations);

bool revocations_has(struct api_server *server, const char *serial); /* false for NULL */
bool revocations_exist(struct api_server *server);

/* The claims of an identity that has authenticated with this certificate; the caller's. */
json_t *revocations_claims(const char *serial);
/* The serial number in such claims, borrowed; NULL for any others. */
const char *revocations_serial(const json_t *claims);

/* {"items": [...]}, the caller's. */
json_t *revocations_list(struct ledger *ledger);

/* Revokes the "certificate" (PEM) or the "serial" of a request, and waits until that is included. It needs no
 * quorum, and can be repeated. *out is the item, the caller's. */
int revocations_add(struct api_server *server, const char *by_user, const json_t *request, json_t **out,
                    struct err *err);

#endif
