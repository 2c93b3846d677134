/* Randomness from the seed, and cheap stand-ins for what is costly by design. See system.h. */
#include "system.h"

#include "base/mem.h"
#include "vdf/vdf.h"

#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

static const char *source_name(void)
{
    return "seed";
}

static uint32_t draw_word(void)
{
    return (uint32_t)dice_next(&chance);
}

static void draw_bytes(void *const out, const size_t len)
{
    for (size_t done = 0; done < len; done += sizeof(uint64_t)) {
        uint64_t word = dice_next(&chance);
        memcpy((char *)out + done, &word, len - done < sizeof(word) ? len - done : sizeof(word));
    }
}

void system_seed_libraries(void)
{
    static randombytes_implementation source = {
        .implementation_name = source_name, .random = draw_word, .buf = draw_bytes};
    randombytes_set_implementation(&source);
    if (sodium_init() < 0)
        abort();
    json_object_seed(draw_word() | 1);
}

/* Nobody forges here, so a hash keyed with the public key does for Ed25519: it verifies for that key and
 * message alone. */
static void sign(unsigned char *out, const unsigned char *message, size_t len,
                 const unsigned char *public_key)
{
    crypto_generichash(out, crypto_sign_BYTES, message, len, public_key, crypto_sign_PUBLICKEYBYTES);
}

WRAP(int, crypto_sign_detached, unsigned char *out, unsigned long long *out_len, const unsigned char *message,
     unsigned long long len, const unsigned char *secret_key)
{
    sign(out, message, len, secret_key + crypto_sign_SEEDBYTES);
    if (out_len)
        *out_len = crypto_sign_BYTES;
    return 0;
}

WRAP(int, crypto_sign_verify_detached, const unsigned char *signature, const unsigned char *message,
     unsigned long long len, const unsigned char *public_key)
{
    unsigned char expected[crypto_sign_BYTES];
    sign(expected, message, len, public_key);
    return memcmp(signature, expected, sizeof(expected)) != 0 ? -1 : 0;
}

/* The delay function takes its seconds in virtual time, and is a hash. */

static void evaluate(struct vdf_proof *out, const uint8_t *seed)
{
    *out = (struct vdf_proof){0};
    crypto_generichash(out->output, VDF_SEED_SIZE, seed, VDF_SEED_SIZE, NULL, 0);
}

WRAP(void *, vdf_work_new, const uint8_t *seed, uint64_t difficulty)
{
    (void)difficulty;
    return mem_dup(seed, VDF_SEED_SIZE);
}

WRAP(bool, vdf_work_step, void *seed, uint64_t steps)
{
    (void)seed, (void)steps;
    fiber_sleep(dice_between(&chance, 2 * SECOND, 20 * SECOND));
    return true;
}

WRAP(void, vdf_work_result, const void *seed, struct vdf_proof *out)
{
    evaluate(out, seed);
}

WRAP(void, vdf_work_free, void *seed)
{
    free(seed);
}

WRAP(bool, vdf_verify, const uint8_t *seed, uint64_t difficulty, const struct vdf_proof *proof)
{
    struct vdf_proof expected;
    (void)difficulty;
    evaluate(&expected, seed);
    return !memcmp(proof, &expected, sizeof(expected));
}
