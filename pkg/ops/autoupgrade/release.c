/* See release.h. */
#include "autoupgrade/release.h"

#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"

#include <sodium.h>

#define SIGNED "katena release\n%s"

const char *const release_architectures[] = {"amd64", "arm64"};

struct pair {
    uint8_t public_key[crypto_sign_PUBLICKEYBYTES], secret_key[crypto_sign_SECRETKEYBYTES];
};

void release_public_key(char out[RELEASE_KEY_MAX], const uint8_t secret[RELEASE_KEY_SIZE])
{
    struct pair pair;
    crypto_sign_seed_keypair(pair.public_key, pair.secret_key, secret);
    hex_encode(out, pair.public_key, sizeof(pair.public_key));
    explicit_bzero(&pair, sizeof(pair));
}

void release_sign(char out[RELEASE_SIGNATURE_MAX], const char *text, const uint8_t secret[RELEASE_KEY_SIZE])
{
    mem_auto char *message = mem_printf(SIGNED, text);
    uint8_t signature[crypto_sign_BYTES];
    struct pair pair;
    crypto_sign_seed_keypair(pair.public_key, pair.secret_key, secret);
    crypto_sign_detached(signature, NULL, (const uint8_t *)message, strlen(message), pair.secret_key);
    hex_encode(out, signature, sizeof(signature));
    explicit_bzero(&pair, sizeof(pair));
}

json_t *release_open(const char *text, const char *signature, const char *public_key, struct err *err)
{
    mem_auto char *message = mem_printf(SIGNED, text);
    uint8_t bytes[crypto_sign_BYTES], key[RELEASE_KEY_SIZE];
    if (hex_decode(bytes, sizeof(bytes), signature) && hex_decode(key, sizeof(key), public_key) &&
        !crypto_sign_verify_detached(bytes, (const uint8_t *)message, strlen(message), key))
        return json_parse(text, strlen(text), err);
    err_set(err, ERR_FORBIDDEN, "it is not signed by this node's release-key");
    return NULL;
}

bool release_program(struct blob *out, const json_t *release, const char *architecture)
{
    const json_t *program = json_at(release, "programs", architecture);
    return blob_named(out, json_str(program, "digest"), json_int_or(-1, program, "size"));
}

int release_check_later(const json_t *release, const char *version, int64_t signed_us, struct err *err)
{
    if (strverscmp(json_str_or_empty(release, "version"), version) < 0)
        return err_set(err, ERR_FORBIDDEN, "it is older than %s, which runs here", version);
    if (json_int_or(0, release, "signed") < signed_us)
        return err_set(err, ERR_FORBIDDEN, "it was signed before the release that runs here");
    return 0;
}
