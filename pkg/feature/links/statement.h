/*
 * Statements that validators sign about their final state, and their verification in another cluster
 * (docs/internals/cluster-links.md). A proof is {"statement": {…}, "signatures": {KEY: SIGNATURE}}. A
 * statement of the type "validators" is called a set. Pure; any JSON value may be passed.
 */
#ifndef KATENA_LINKS_STATEMENT_H
#define KATENA_LINKS_STATEMENT_H

#include "base/err.h"
#include "object/link_identity.h"

#include <jansson.h>

/* 32 bytes as a string that needs no freeing. */
struct link_hex {
    char text[2 * LINK_HASH_SIZE + 1];
};
struct link_hex link_hex(const uint8_t bytes[LINK_HASH_SIZE]);
/* Of a value, whatever the order of its members. */
struct link_hex statement_digest(const json_t *value);

/* Adds a signature by a node's Ed25519 key. */
void statement_sign(json_t *proof, const uint8_t secret_key[64]);
/* How many members of a set have signed. */
size_t statement_signers(const json_t *proof, const json_t *set);

size_t statement_quorum(const json_t *set);
/* How many members have to sign the next set: so many that each quorum contains one of them. */
size_t statement_handover_quorum(const json_t *set);

/* Verifies consecutive proofs of sets, among which is the trusted one, and advances *trust to the last.
 * Returns that set, borrowed, or NULL with ERR_CORRUPT and *trust unchanged. */
const json_t *statement_follow(struct link_trust *trust, const json_t *log, struct err *err);

/* Returns the statement, borrowed, if a quorum of the set has signed it, it names a block of the set's chain,
 * and it has all members of expected. Otherwise NULL with ERR_CORRUPT. */
const json_t *statement_verify(const json_t *proof, const json_t *set, const json_t *expected,
                               struct err *err);

#endif
