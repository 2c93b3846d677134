/*
 * The validator set, stored as objects of the chain, so that it forks, merges and becomes final like
 * everything else.
 *
 *   katena.io / validators / NAME   {"addresses":["10.0.0.1:6444"],"key":"64 hex digits","phase":"Acting"}
 *                                   also "program":{…}, the capabilities of the node's binary (program.h),
 *                                   "joined":N, the time of the block that has created the object,
 *                                   and in clusters with aggregate certificates "bls":"384 hex digits"
 *   katena.io / seeds / current     {"epoch":N,"proof":"base64","seed":"64 hex digits"}
 *
 * NAME is the node's name. A validator's transactions and blocks are valid while its object exists, in any
 * phase. Its votes count for finality in the phases Acting and Leaving. A new validator is Joining, and one
 * that is being removed is Leaving, until a transaction carries a certificate that the block with that change
 * is final. Only then does the next phase follow (Acting, or the object's deletion), and only then may the
 * next change begin (membership.h). A Lost validator leaves as well, but its votes stop counting from that
 * block on (PROGRAM_LEVEL_LOST). The certificate is in the transaction's intent:
 *
 *   {"certificate":"base64 of vote.h's encoding"}
 *
 * With a committee (committee.h), a validator also has a "seat", and only some seats vote. A seat changes in
 * the same two steps: from Standby through Promoting to Voter, and back through Demoting.
 *
 * Transactions that change these objects are signed by a validator for the user REGISTRY_USER. The validator
 * component enforces the rules (docs/internals/chain-format.md numbers them).
 */
#ifndef KATENA_VALIDATOR_REGISTRY_H
#define KATENA_VALIDATOR_REGISTRY_H

#include "base/err.h"
#include "chain/bls.h"
#include "chain/tx.h"
#include "state/state_store.h"
#include "validator/program.h"
#include "vdf/vdf.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define REGISTRY_GROUP "katena.io"
#define REGISTRY_VALIDATORS "validators"
#define REGISTRY_SEEDS "seeds"
#define REGISTRY_BALLOTS "ballots" /* committee.h */
#define REGISTRY_SEED_NAME "current"
#define REGISTRY_USER "system:katena"
#define REGISTRY_USER_GROUP "system:masters"
#define REGISTRY_MAX 1024 /* validators */
#define REGISTRY_VOTERS_MAX 256
#define REGISTRY_ADDRESSES_MAX 8
#define REGISTRY_ADDRESS_MAX 272 /* HOST:PORT */
#define REGISTRY_NAME_MAX 254

enum registry_phase { REGISTRY_JOINING, REGISTRY_ACTING, REGISTRY_LEAVING, REGISTRY_LOST };

enum registry_seat { SEAT_VOTER, SEAT_STANDBY, SEAT_PROMOTING, SEAT_DEMOTING };

const char *registry_phase_name(enum registry_phase phase);
const char *registry_seat_name(enum registry_seat seat);

static inline bool registry_is_seated(enum registry_seat seat)
{
    return seat == SEAT_VOTER || seat == SEAT_DEMOTING;
}

/* Whether a validator is a full member in a phase. It votes if it is also seated. */
static inline bool registry_acts(enum registry_phase phase)
{
    return phase == REGISTRY_ACTING || phase == REGISTRY_LEAVING;
}

struct registry_validator {
    char name[REGISTRY_NAME_MAX];
    uint8_t key[TX_KEY_SIZE];
    enum registry_phase phase;
    enum registry_seat seat;
    bool has_bls;
    struct bls_identity bls; /* with which its votes are added up (vote_aggregate.h) */
    char addresses[REGISTRY_ADDRESSES_MAX][REGISTRY_ADDRESS_MAX];
    size_t address_count;
    struct program program;
    int64_t
        joined_us; /* 0: it is the first, or an earlier release has dropped that. Only voiding.h reads it */
    /* Where the object stands in the chain: what a change of it has to name. Set by registry_load. */
    uint8_t tx_id[TX_ID_SIZE];
    uint64_t rv;
};

static inline bool registry_votes(const struct registry_validator *v)
{
    return registry_acts(v->phase) && registry_is_seated(v->seat);
}

/* Whether a validator waits for a certificate that changes the set of voters. */
static inline bool registry_seat_is_changing(enum registry_phase phase, enum registry_seat seat)
{
    return seat == SEAT_VOTER ? phase != REGISTRY_ACTING : seat != SEAT_STANDBY;
}

static inline bool registry_changes_voters(const struct registry_validator *v)
{
    return registry_seat_is_changing(v->phase, v->seat);
}

/* Whether any of them has another seat than Voter. */
bool registry_has_standby(const struct registry_validator *validators, size_t count);

/* Reads an object's content. ERR_INVALID says what is wrong with it. */
int registry_parse(struct registry_validator *out, const char *name, const void *content, size_t len,
                   struct err *err);

/* The same for a stored object, with its place in the chain. */
int registry_read(struct registry_validator *out, const struct state_object *object);

/* All validators of a snapshot, ascending by key: at most REGISTRY_MAX. An empty registry gives 0. The array
 * is the caller's to free. */
size_t registry_load(struct registry_validator **out, const struct state_store_ops *ops,
                     struct state_snapshot *snapshot);

/* Where a key is in such an array; NULL: nowhere. */
const struct registry_validator *registry_find(const struct registry_validator *validators, size_t count,
                                               const uint8_t key[TX_KEY_SIZE]);

/* Whether a key is that of a validator's object; and whether it is that of one, a seed or a ballot. */
bool registry_is_key(const struct resource_key *key);
bool registry_is_ruled(const struct resource_key *key);

/* Transactions that make a change. before (NULL: none) is the object as it is. They still have to be signed
 * (chain_id, time and nonce set): see ledger_encode. */
struct tx *registry_put_tx(const struct registry_validator *validator,
                           const struct registry_validator *before);
struct tx *registry_delete_tx(const struct registry_validator *before);
/* The same for any object that nodes keep for themselves; before is the transaction that made it, or NULL. */
struct tx *registry_object_tx(const struct resource_key *key, const json_t *value, const uint8_t *before);

/* Puts a certificate into such a transaction's intent. */
void registry_add_certificate(struct tx *tx, const void *certificate, size_t len);

/* A proof that a validator contradicted itself, for the transaction that makes it leave:
 *   {"proof":"base64 of two votes (vote.h) or two block headers"} */
void registry_add_proof(struct tx *tx, const void *proof, size_t len);

/* ---- seeds ---- */

/* Squarings of a seed's evaluation: some 0.3 s of one core. */
#define REGISTRY_SEED_DIFFICULTY (1u << 18)
#define REGISTRY_SEED_PROOF_SIZE (2 * VDF_ELEMENT_SIZE) /* output, then proof */

struct registry_seed {
    uint64_t epoch;
    uint8_t seed[VDF_SEED_SIZE];
    uint8_t proof[REGISTRY_SEED_PROOF_SIZE];
    uint8_t tx_id[TX_ID_SIZE]; /* of the object; set by registry_load_seed */
};

int registry_parse_seed(struct registry_seed *out, const void *content, size_t len, struct err *err);

/* The current seed; before the first one epoch 0 with the chain id as seed, and false. */
bool registry_load_seed(struct registry_seed *out, const uint8_t chain_id[TX_ID_SIZE],
                        const struct state_store_ops *ops, struct state_snapshot *snapshot);

/* What the delay function is evaluated on: BLAKE2b-256("katena seed" NUL | chain id | u64 epoch | seed
 * before). */
void registry_seed_challenge(uint8_t out[VDF_SEED_SIZE], const uint8_t chain_id[TX_ID_SIZE], uint64_t epoch,
                             const uint8_t before[VDF_SEED_SIZE]);

/* The seed of an epoch from the proof of its evaluation, after an earlier one (has_before: it is an object).
 */
struct tx *registry_seed_tx(uint64_t epoch, const uint8_t proof[REGISTRY_SEED_PROOF_SIZE],
                            const struct registry_seed *before, bool has_before);
void registry_seed_of_proof(uint8_t out[VDF_SEED_SIZE], const uint8_t proof[REGISTRY_SEED_PROOF_SIZE]);

/* The certificate in a transaction's intent; false when there is none. */
bool registry_certificate(const struct tx *tx, struct buf *out);

#endif
