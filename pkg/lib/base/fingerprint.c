/* See fingerprint.h. */
#include "base/fingerprint.h"

#include "base/hex.h"

#include <sodium.h>

void fingerprint(char out[FINGERPRINT_MAX], const void *bytes, size_t len)
{
    uint8_t digest[FINGERPRINT_MAX / 2];
    crypto_generichash(digest, sizeof(digest), bytes, len, NULL, 0);
    hex_encode(out, digest, sizeof(digest));
}
