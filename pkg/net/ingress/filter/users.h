/* The users of basic authentication in a Secret. Pure. */
#ifndef KATENA_INGRESS_FILTER_USERS_H
#define KATENA_INGRESS_FILTER_USERS_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define INGRESS_USERS_MAX 1000
#define INGRESS_PLAIN_PASSWORD "{PLAIN}"

/* {user: password hash as htpasswd writes it}, the caller's. The Secret has a file of htpasswd, or a key for
 * each user, or is of the type kubernetes.io/basic-auth. NULL: it is none of these. The error has nothing of
 * its content. */
json_t *ingress_users_of(const json_t *secret, struct err *err);

/* About how long crypt(3) takes for a hash of such a list; 0: the hash is not one for crypt. */
int64_t ingress_crypt_us(const char *hash);

#endif
