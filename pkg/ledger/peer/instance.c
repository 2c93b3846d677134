/* See instance.h. */
#include "peer/instance.h"

#include "base/rand.h"

#include <sodium.h>

#define HALF 32

static uint64_t with_mark(uint32_t drawn, const uint8_t key[PEER_KEY_SIZE])
{
    static const char context[] = "katena program";
    uint8_t hash[crypto_generichash_BYTES];
    uint64_t instance = drawn;
    crypto_generichash_state state;
    crypto_generichash_init(&state, NULL, 0, sizeof(hash));
    crypto_generichash_update(&state, (const uint8_t *)context, sizeof(context));
    crypto_generichash_update(&state, key, PEER_KEY_SIZE);
    for (int i = 0; i < HALF; i += 8)
        crypto_generichash_update(&state, &(uint8_t){(uint8_t)(drawn >> i)}, 1);
    crypto_generichash_final(&state, hash, sizeof(hash));
    for (int i = 0; i < HALF / 8; i++)
        instance = instance << 8 | hash[i];
    return instance;
}

uint64_t instance_draw(const uint8_t key[PEER_KEY_SIZE])
{
    uint32_t drawn;
    rand_bytes(&drawn, sizeof(drawn));
    return with_mark(drawn, key);
}

bool instance_says_program(uint64_t instance, const uint8_t key[PEER_KEY_SIZE])
{
    return instance == with_mark((uint32_t)(instance >> HALF), key);
}
