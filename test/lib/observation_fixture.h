/* Members n0, n1, … with their keys, and an object that they observe. */
#ifndef KATENA_TEST_OBSERVATION_FIXTURE_H
#define KATENA_TEST_OBSERVATION_FIXTURE_H

#include "codec/json.h"
#include "validator/observation.h"

#include <sodium.h>
#include <string.h>

#define FIXTURE_MEMBERS 9

static struct registry_validator fixture_members[FIXTURE_MEMBERS];
static uint8_t fixture_secrets[FIXTURE_MEMBERS][crypto_sign_SECRETKEYBYTES];
static const uint8_t fixture_chain[TX_ID_SIZE] = {1};

static inline int fixture_compare_keys(const void *a, const void *b)
{
    return memcmp((const uint8_t *)a + crypto_sign_SEEDBYTES, (const uint8_t *)b + crypto_sign_SEEDBYTES,
                  TX_KEY_SIZE);
}

static inline struct observation_subject fixture_subject(enum observation_kind kind, const json_t *object,
                                                         size_t members)
{
    for (uint8_t i = 0; i < FIXTURE_MEMBERS; i++)
        crypto_sign_seed_keypair(fixture_members[i].key, fixture_secrets[i],
                                 (uint8_t[crypto_sign_SEEDBYTES]){i});
    qsort(fixture_secrets, FIXTURE_MEMBERS, sizeof(*fixture_secrets), fixture_compare_keys);
    for (int i = 0; i < FIXTURE_MEMBERS; i++) {
        fixture_members[i] =
            (struct registry_validator){.name = {'n', (char)('0' + i)}, .phase = REGISTRY_ACTING};
        crypto_sign_ed25519_sk_to_pk(fixture_members[i].key, fixture_secrets[i]);
    }
    return (struct observation_subject){kind, object, fixture_chain, fixture_members, members};
}

static inline json_t *fixture_sign(const json_t *object, const json_t *statement, int member,
                                   const json_t *values)
{
    return observation_sign(object, statement, fixture_members[member].name, values, fixture_secrets[member]);
}

#endif
