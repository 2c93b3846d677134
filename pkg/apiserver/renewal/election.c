/* See election.h. */
#include "renewal/election.h"

#include "codec/metered.h"

#define SECOND_US (1000 * 1000LL)
#define MERGE_US (60 * SECOND_US)   /* by then a merge has brought the other side's renewals */
#define SILENCE_US (12 * SECOND_US) /* a node that has gone may count as reachable for so long */

static bool may_be_renewed(const struct election_case *c)
{
    if (c->informed_us < c->duration_us && c->informed_us < MERGE_US)
        return true;
    /* The link may have failed just before the next renewal, which is commonly due within a third of the
     * duration. */
    if (c->pin == ELECTION_PIN_METERED)
        return c->age_us < c->duration_us / 3 + METERED_SILENCE_US + SILENCE_US;
    return c->pin == ELECTION_PIN_OTHER && c->age_us < c->duration_us / 3 + SILENCE_US;
}

enum election_verdict election_decide(const struct election_case *c)
{
    if (c->pin == ELECTION_PIN_AWAY && !c->deletes)
        return ELECTION_HOLDER_AWAY;
    if (c->local || c->pin == ELECTION_PIN_OURS)
        return ELECTION_EXEMPT;
    if (!c->majority)
        return ELECTION_NO_MAJORITY;
    bool expired = c->duration_us && c->age_us >= c->duration_us;
    return expired && !c->deletes && may_be_renewed(c) ? ELECTION_TOO_EARLY : ELECTION_CONFIRM;
}
