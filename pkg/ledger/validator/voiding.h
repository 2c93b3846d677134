/*
 * Voiding: all remaining servers together end a key lock that the thief of a removed server may have made
 * (docs/internals/chain-format.md#voiding). The encodings are part of the consensus rules. Pure.
 *
 * From PROGRAM_LEVEL_VOIDING on, a new lock has its origin in an index term. Each server's administrator
 * signs a statement about it with the node key, and the signatures collect in an object:
 *
 *   katena.io / voidings / NAME   {"confirmations":{"NODE KEY":"SIGNATURE"}}
 */
#ifndef KATENA_VALIDATOR_VOIDING_H
#define KATENA_VALIDATOR_VOIDING_H

#include "lock/lock.h"
#include "validator/registry.h"

#define LOCK_ORIGIN_TERM "lock-origin"
#define VOIDINGS "voidings"

struct lock_origin {
    uint32_t servers; /* see lock_origin_of_new; 0: the lock is not dated, or there is none */
    int64_t time_us;  /* of the block that has made the lock; 0: that is the block of this very output */
};

struct lock_origin lock_origin_of(const struct state_object *object);
/* A server that was removed as compromised counts as one more, since its thief may have left a pod behind. */
struct lock_origin lock_origin_of_new(size_t validators, bool after_compromise);

/* The value of the term; "": there is no term. */
struct lock_origin_text {
    char text[32];
};
struct lock_origin_text lock_origin_text(struct lock_origin origin);

/* ERR_FORBIDDEN says why the lock cannot be voided. level_us is the time at which the cluster has reached
 * PROGRAM_LEVEL_VOIDING; INT64_MAX: it has not. */
int voiding_check_origin(struct lock_origin origin, int64_t level_us,
                         const struct registry_validator *registry, size_t count, struct err *err);

/* It names the lock by its time, so its key holders cannot invalidate it with a signed change. */
struct voiding {
    uint8_t statement[LOCK_STATEMENT_SIZE];
    char name[2 * HASH_SIZE + 1]; /* of the object */
};
struct voiding voiding_of(const uint8_t chain_id[TX_ID_SIZE], const struct resource_key *key,
                          int64_t time_us);

/* Adds a confirmation to the content of such an object. */
void voiding_confirm(json_t *content, const struct voiding *voiding, const uint8_t secret_key[64]);
/* The valid signature of a node key in such content, borrowed; NULL: there is none. */
json_t *voiding_confirmation(const json_t *content, const struct voiding *voiding,
                             const uint8_t key[TX_KEY_SIZE]);

#endif
