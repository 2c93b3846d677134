/* The review of a reorg before it is published. See merging.h. */
#include "ledger/ledger_internal.h"

#include "ledger/merging.h"

static void look_again(struct ledger *ledger, void *arg)
{
    (void)ledger, (void)arg; /* a round ends with a look at the hold */
}

void ledger_review_reorgs(struct ledger *ledger, const struct resource_key *kind)
{
    atomic_store(&ledger->reviewed_kind, kind);
}

uint64_t ledger_review_due(struct ledger *ledger)
{
    uint64_t due = atomic_load(&ledger->review_due);
    return due == ledger_branch(ledger) && due != atomic_load(&ledger->review_done) ? due : 0;
}

void ledger_review_done(struct ledger *ledger, uint64_t branch)
{
    atomic_store(&ledger->review_done, branch);
    ledger_call(ledger, look_again, NULL);
}

static bool has_changed(const struct hold *hold, const struct resource_key *kind)
{
    buf_auto struct buf prefix = BUF_INIT, changed = BUF_INIT;
    key_encode(&prefix, kind);
    coalescer_copy_published(hold->fold, prefix.data, prefix.len, &changed);
    return changed.len > 0;
}

bool ledger_awaits_review(struct ledger *ledger)
{
    struct hold *hold = &ledger->hold;
    const struct resource_key *kind = atomic_load(&ledger->reviewed_kind);
    uint64_t branch = ledger_branch(ledger), behind = consensus_behind(ledger->core);
    if (!kind || atomic_load(&ledger->review_done) == branch)
        return false;
    if (atomic_load(&ledger->review_due) == branch)
        return true;
    hold->review_height = hold->review_height ?: behind;
    if (behind && consensus_head(ledger->core)->height < hold->review_height)
        return true;
    if (!has_changed(hold, kind)) {
        atomic_store(&ledger->review_done, branch);
        return false;
    }
    atomic_store(&ledger->review_due, branch);
    ledger_emit(ledger, LEDGER_EVENT_REVIEW);
    return true;
}
