/* The stamp that ledger_encode gives to transactions after a compromise (validator/rotation.h). */
#ifndef KATENA_LEDGER_STAMP_H
#define KATENA_LEDGER_STAMP_H

#include "ledger/ledger.h"
#include "validator/rotation.h"

/* Before anything is encoded. Generation 0 has no stamp. */
void ledger_set_stamp(struct ledger *ledger, uint32_t generation, const uint8_t secret[ROTATION_SECRET_SIZE]);

/* Whether a node with the keys of this one has encoded it; always true in generation 0. Any thread. */
bool ledger_has_stamp(const struct ledger *ledger, const struct tx *tx);

#endif
