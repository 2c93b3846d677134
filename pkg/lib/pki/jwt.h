/* JSON Web Tokens of other issuers (RFC 7515, 7517, 7518): RS, PS and ES, each with 256, 384 or 512. Pure. */
#ifndef KATENA_PKI_JWT_H
#define KATENA_PKI_JWT_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* What a token claims, be it true or not; the caller's. NULL: it is no token. */
json_t *jwt_claims(const char *token);

/* Whether a list with commas names only algorithms that are known here. */
bool jwt_knows(const char *algorithms);

/* Whether a key of a JWK set has signed it by one of the algorithms. ERR_NOT_FOUND: the set has not the key
 * that it names; else ERR_UNAUTHORIZED. */
int jwt_verify(const char *token, const json_t *set, const char *algorithms, struct err *err);

#endif
