/*
 * The committee's objects in the chain (docs/internals/committee.md). Who votes is not among them: that is
 * the seat of each validator (registry.h).
 *
 *   katena.io / committees / current   {"absentSeconds":60,"seed":"64 hex digits","size":15}
 *   katena.io / ballots / NAME         {"motion":"64 hex digits"}, the change that this voter supports
 *
 * Any thread. Transactions are the caller's, and still have to be signed: see ledger_encode.
 */
#ifndef KATENA_VALIDATOR_COMMITTEE_H
#define KATENA_VALIDATOR_COMMITTEE_H

#include "validator/registry.h"

#define COMMITTEE_SETTINGS "committees"
#define COMMITTEE_SETTINGS_NAME "current"
#define COMMITTEE_SIZE_DEFAULT 15
#define COMMITTEE_SIZE_MIN 3
#define COMMITTEE_SIZE_MAX (REGISTRY_VOTERS_MAX - 1) /* an exchange may add a voter first */
#define COMMITTEE_ABSENT_DEFAULT_S 60
#define COMMITTEE_ABSENT_MAX_S 3600

struct committee {
    uint32_t size;     /* 0: there is no such object, and all validators vote */
    uint32_t absent_s; /* a voter is replaced after it has been unreachable for this long */
    uint8_t seed[VDF_SEED_SIZE];
    uint8_t tx_id[TX_ID_SIZE]; /* of the object; set by committee_load */
};

extern const struct resource_key committee_key;

bool committee_is_key(const struct resource_key *key);
/* ERR_INVALID names the member that is wrong, and leaves zeros. */
int committee_parse(struct committee *out, const void *content, size_t len, struct err *err);
struct committee committee_load(const struct state_store_ops *ops, struct state_snapshot *snapshot);
struct tx *committee_tx(const struct committee *after, const struct committee *before);

/* Whether some of these validators do not vote, or are about to lose their votes. */
bool committee_is_in_use(const struct committee *committee, const struct registry_validator *validators,
                         size_t count);
/* The seat with which one more validator joins these. */
enum registry_seat committee_first_seat(const struct committee *committee,
                                        const struct registry_validator *validators, size_t count);

/* ---- ballots ---- */

/* Identifies the promotion or demotion of one validator, until its object or that of a voter changes. */
struct motion {
    char text[2 * HASH_SIZE + 1];
};
struct motion committee_motion(const struct registry_validator *validators, size_t count,
                               const struct registry_validator *subject);

bool ballot_is_key(const struct resource_key *key);
struct resource_key ballot_key(const char *voter); /* borrows the name */
bool ballot_supports(const struct state_object *ballot, const struct motion *motion);
/* before is the transaction of the voter's previous ballot, or NULL. */
struct tx *ballot_tx(const char *voter, const struct motion *motion, const uint8_t *before);

static inline size_t ballots_needed(size_t voters)
{
    return voters / 2 + 1;
}

#endif
