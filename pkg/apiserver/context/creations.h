/*
 * Tracks which objects were created in blocks that are not final, and which members are known to have those
 * blocks. The blocks are read on demand, each once, so this costs nothing until then and needs no storage.
 * Any thread.
 */
#ifndef KATENA_CONTEXT_CREATIONS_H
#define KATENA_CONTEXT_CREATIONS_H

#include "ledger/ledger.h"

struct creations;

struct creations *creations_new(struct ledger *ledger);
void creations_free(struct creations *creations);

/* A member that is out of reach. */
struct absent_member {
    uint8_t key[TX_KEY_SIZE];
    uint64_t acknowledged_rv; /* it has reported to have the chain up to here */
};

/* Whether the object with this UID was created in a block that is not final, and none of these members is
 * known to have it: by an acknowledgement, by having made that block or a later one, or by having accepted
 * the request. */
bool creations_unknown_to(struct creations *creations, const char *uid, const struct absent_member *absent,
                          size_t count);

#endif
