/* See secret.h. */
#include "client/secret.h"

#include "codec/json.h"

#include <sodium.h>

bool secret_decode(struct buf *out, const char *text)
{
    size_t len = strlen(text), got = 0;
    buf_reserve(out, len + 1);
    bool good = sodium_base642bin((unsigned char *)out->data + out->len, len, text, len, "\r\n", &got, NULL,
                                  sodium_base64_VARIANT_ORIGINAL) == 0;
    out->len += good ? got : 0;
    out->data[out->len] = '\0';
    return good;
}

bool secret_bytes(struct buf *out, const json_t *secret, const char *name)
{
    const char *text = json_str(secret, "data", name);
    return text && secret_decode(out, text);
}
