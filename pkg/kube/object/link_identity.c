/* See link_identity.h. The text is a prefix and the base64url of key, chain, digest, number and a checksum.
 */
#include "object/link_identity.h"

#include "base/mem.h"

#include <endian.h>
#include <sodium.h>
#include <string.h>

#define PREFIX "katena1:"
#define VARIANT sodium_base64_VARIANT_URLSAFE_NO_PADDING

struct encoding {
    uint8_t key[LINK_KEY_SIZE], chain[LINK_HASH_SIZE], digest[LINK_HASH_SIZE], number[4], checksum[5];
};

char *link_identity_print(const struct link_identity *identity)
{
    struct encoding bytes = {0};
    uint8_t hash[LINK_HASH_SIZE];
    char text[sodium_base64_ENCODED_LEN(sizeof(bytes), VARIANT)];
    uint32_t number = htole32(identity->trust.number);
    memcpy(bytes.key, identity->key, sizeof(bytes.key));
    memcpy(bytes.chain, identity->chain, sizeof(bytes.chain));
    memcpy(bytes.digest, identity->trust.digest, sizeof(bytes.digest));
    memcpy(bytes.number, &number, sizeof(number));
    crypto_generichash(hash, sizeof(hash), (const uint8_t *)&bytes, sizeof(bytes), NULL, 0);
    memcpy(bytes.checksum, hash, sizeof(bytes.checksum));
    return mem_printf(PREFIX "%s",
                      sodium_bin2base64(text, sizeof(text), (const uint8_t *)&bytes, sizeof(bytes), VARIANT));
}

bool link_identity_parse(struct link_identity *out, const char *text)
{
    struct encoding bytes = {0};
    uint32_t number;
    if (strncmp(text, PREFIX, strlen(PREFIX)) != 0)
        return false;
    const char *digits = text + strlen(PREFIX);
    if (sodium_base642bin((uint8_t *)&bytes, sizeof(bytes), digits, strlen(digits), NULL, NULL, NULL,
                          VARIANT))
        return false;
    memcpy(out->key, bytes.key, sizeof(bytes.key));
    memcpy(out->chain, bytes.chain, sizeof(bytes.chain));
    memcpy(out->trust.digest, bytes.digest, sizeof(bytes.digest));
    memcpy(&number, bytes.number, sizeof(number));
    out->trust.number = le32toh(number);
    mem_auto char *canonical = link_identity_print(out);
    return number && !strcmp(canonical, text);
}

void link_keys_derive(struct link_keys *out, const uint8_t secret[LINK_KEY_SIZE])
{
    uint8_t seed[crypto_kx_SEEDBYTES];
    crypto_kdf_derive_from_key(seed, sizeof(seed), 1, "ktn-link", secret);
    crypto_kx_seed_keypair(out->public_key, out->secret_key, seed);
    explicit_bzero(seed, sizeof(seed));
}
