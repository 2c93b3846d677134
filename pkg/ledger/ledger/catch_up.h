/* Whether a node has caught up with the blocks of its peers. Pure; any thread. */
#ifndef KATENA_LEDGER_CATCH_UP_H
#define KATENA_LEDGER_CATCH_UP_H

#include "ledger/ledger.h"

#define LEDGER_CLOSE_BLOCKS 4 /* under load, some blocks are always on their way */
/* As long as it takes to find out that the peers have pruned what is missing here. */
#define LEDGER_LACK_US 8000000

static inline bool ledger_is_caught_up(const struct ledger_state *state)
{
    return state->heard && !state->switching && state->behind <= state->head_height + LEDGER_CLOSE_BLOCKS;
}

/* How long a starting node waits for its next block. With orphans it has stopped in a merge, and may have
 * only the beginning of the winning branch. */
static inline int64_t ledger_catch_up_timeout_us(const struct ledger_state *state, bool connected,
                                                 int64_t timeout_us)
{
    bool lacks = connected ? !ledger_is_caught_up(state) : state->orphans > 0;
    return lacks && timeout_us < LEDGER_LACK_US ? LEDGER_LACK_US : timeout_us;
}

#endif
