/*
 * CPace (draft-irtf-cfrg-cpace) with ristretto255 and SHA-512, for an initiator and a responder. Two parties
 * that know the same password get the same key. An eavesdropper learns nothing about the password, and an
 * active attacker can test one guess per exchange. Pure.
 */
#ifndef KATENA_PKI_CPACE_H
#define KATENA_PKI_CPACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define CPACE_SHARE_SIZE 32
#define CPACE_SCALAR_SIZE 32
#define CPACE_KEY_SIZE 64
#define CPACE_INPUT_MAX 127

struct cpace_input {
    const void *data;
    size_t len; /* at most CPACE_INPUT_MAX */
};

/* One party of one exchange. It is secret, except for share: wipe it. */
struct cpace {
    uint8_t scalar[CPACE_SCALAR_SIZE];
    uint8_t share[CPACE_SHARE_SIZE]; /* for the other party */
};

enum cpace_role { CPACE_INITIATOR, CPACE_RESPONDER };

/* The scalar must be uniformly random, and is never used again. The keys match only if both parties have the
 * same password, channel and session. */
void cpace_begin(struct cpace *out, const uint8_t scalar[CPACE_SCALAR_SIZE], struct cpace_input password,
                 struct cpace_input channel, struct cpace_input session);

/* associated: what each role has sent with its share. False: the other party's share is not valid. */
bool cpace_finish(uint8_t key[CPACE_KEY_SIZE], const struct cpace *own, enum cpace_role role,
                  const uint8_t other[CPACE_SHARE_SIZE], struct cpace_input session,
                  const struct cpace_input associated[2]);

#endif
