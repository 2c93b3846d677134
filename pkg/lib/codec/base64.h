/* Base64 of RFC 4648, with padding, as used for bytes in JSON. */
#ifndef KATENA_CODEC_BASE64_H
#define KATENA_CODEC_BASE64_H

#include "base/buf.h"

/* Both append. Line ends in text are passed over; false, and nothing more in out: it is no base64. */
void base64_encode(struct buf *out, const void *bytes, size_t len);
bool base64_decode(struct buf *out, const char *text);

#endif
