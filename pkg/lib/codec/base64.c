/* See base64.h. */
#include "codec/base64.h"

#include <sodium.h>

void base64_encode(struct buf *out, const void *bytes, size_t len)
{
    size_t size = sodium_base64_encoded_len(len, sodium_base64_VARIANT_ORIGINAL);
    buf_reserve(out, size);
    sodium_bin2base64(out->data + out->len, size, bytes, len, sodium_base64_VARIANT_ORIGINAL);
    out->len += size - 1;
}

bool base64_decode(struct buf *out, const char *text)
{
    size_t len = strlen(text), got = 0;
    buf_reserve(out, len + 1);
    bool fine = !sodium_base642bin((unsigned char *)out->data + out->len, len, text, len, "\r\n", &got, NULL,
                                   sodium_base64_VARIANT_ORIGINAL);
    out->len += fine ? got : 0;
    out->data[out->len] = '\0';
    return fine;
}
