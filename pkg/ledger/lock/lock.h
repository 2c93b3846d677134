/*
 * Key locks: the encodings of a lock and of the authorization to change it, and the statement that key
 * holders sign (docs/internals/chain-format.md#13-key-locks). They are part of the consensus rules. Pure.
 *
 * Key holders sign the step from one lock to the next, not a transaction. A lock has the digest of the
 * object's protected fields (content.h), so their signatures stay valid when a controller writes the status.
 */
#ifndef KATENA_LOCK_LOCK_H
#define KATENA_LOCK_LOCK_H

#include "chain/hash.h"
#include "chain/tx.h"

#include <jansson.h>

#define LOCK_TAG 0x50 /* not an instruction, so no locking script begins with it */
#define LOCK_KEYS_MAX 16
#define LOCK_VERB "lock"
#define LOCK_TERM "lock" /* every locked object has this index term */
#define LOCK_TERM_VALUE "keys"
#define LOCK_STATEMENT_SIZE (16 + HASH_SIZE)

/* Who else may end the lock. */
enum lock_recovery { LOCK_RECOVERY_NONE, LOCK_RECOVERY_KEY, LOCK_RECOVERY_ADMIN };

/* Unused keys are zeros, so policies can be compared as bytes. */
struct lock_policy {
    uint8_t threshold, key_count;
    uint8_t keys[LOCK_KEYS_MAX][TX_KEY_SIZE]; /* ascending */
    uint8_t recovery;                         /* enum lock_recovery */
    uint8_t recovery_key[TX_KEY_SIZE];
};

struct lock {
    struct lock_policy policy;
    uint8_t revision[HASH_SIZE];   /* never repeats, so no signature can be used twice */
    uint8_t digest[HASH_SIZE];     /* of the protected fields */
    uint8_t ciphertext[HASH_SIZE]; /* lock_ciphertext_hash of an encrypted object; otherwise zeros */
};

enum lock_action { LOCK_CREATE = 1, LOCK_CHANGE, LOCK_UNLOCK, LOCK_DELETE, LOCK_REENCRYPT };

struct lock_signature {
    uint8_t key[TX_KEY_SIZE], bytes[TX_SIGNATURE_SIZE];
};

/* The unlocking data of the input that consumes the object. */
struct lock_authorization {
    uint8_t action;            /* enum lock_action */
    uint8_t base[HASH_SIZE];   /* the ID of the lock that it replaces; zeros for LOCK_CREATE */
    struct lock_policy policy; /* of the next lock, unless the action ends the lock */
    uint8_t signature_count;
    struct lock_signature signatures[LOCK_KEYS_MAX];
};

/* Whether the lock of an output is a key lock, as opposed to none or a script. */
static inline bool lock_has_keys(const uint8_t *bytes, size_t len)
{
    return len && *bytes == LOCK_TAG;
}

static inline bool lock_action_ends(enum lock_action action)
{
    return action == LOCK_UNLOCK || action == LOCK_DELETE;
}

const char *lock_action_name(enum lock_action action);

/* Whether objects of this resource may be locked. */
bool lock_is_allowed(const struct resource_key *key);

/* Encoders append. Decoders return false for anything but a valid encoding. */
void lock_encode(struct buf *out, const struct lock *lock);
bool lock_decode(struct lock *out, const void *bytes, size_t len);
void lock_authorization_encode(struct buf *out, const struct lock_authorization *authorization);
bool lock_authorization_decode(struct lock_authorization *out, const void *bytes, size_t len);

void lock_id(uint8_t out[HASH_SIZE], const struct lock *lock);
void lock_ciphertext_hash(uint8_t out[HASH_SIZE], const uint8_t content_hash[HASH_SIZE], uint32_t rv_offset);

/* The bytes that are signed. next is not read if the action ends the lock. */
void lock_statement(uint8_t out[LOCK_STATEMENT_SIZE], const uint8_t chain_id[TX_ID_SIZE],
                    const struct resource_key *key, const struct lock_authorization *authorization,
                    const struct lock *next);
bool lock_signatures_are_valid(const struct lock_authorization *authorization,
                               const uint8_t statement[LOCK_STATEMENT_SIZE]);

bool lock_may_sign(const struct lock_policy *policy, enum lock_action action, const uint8_t key[TX_KEY_SIZE]);
/* Whether all signers may sign, and are enough. Does not verify their signatures. */
bool lock_is_satisfied(const struct lock_policy *policy, const struct lock_authorization *authorization);

/* The authorization for an output of a transaction, which may be pruned. False if it has none, or if one of
 * the signatures is invalid. */
bool lock_authorization_of(struct lock_authorization *out, const struct tx *tx, size_t output);

/* Appends "locked by did:key:…", and the threshold if there are several keys. */
void lock_describe(struct buf *out, const struct lock_policy *policy);
/* {"keys", "threshold", "recovery"}, and an array of DIDs. The caller owns them. */
json_t *lock_policy_json(const struct lock_policy *policy);
json_t *lock_signers_json(const struct lock_authorization *authorization);

#endif
