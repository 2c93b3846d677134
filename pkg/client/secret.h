/* What is in a Secret. Pure. */
#ifndef KATENA_CLIENT_SECRET_H
#define KATENA_CLIENT_SECRET_H

#include "base/buf.h"

#include <jansson.h>

/* Appends the bytes that a text in base64 stands for; false when it is none. */
bool secret_decode(struct buf *out, const char *text);

/* The same for a member of a Secret's data; false when it has no such member. */
bool secret_bytes(struct buf *out, const json_t *secret, const char *name);

#endif
