/*
 * Follows this node's contact with a quorum (contact.h), and holds back the transactions that depend on it.
 *
 * A transaction with TX_STAGED_OR_ALONE that cannot be staged now is *deferred* instead of refused. It is
 * submitted again after a moment if there is a quorum, and unstaged once this node is cut off. It keeps its
 * id, so it is applied at most once, even if the other side has finalized a staged block that contains it.
 */
#include "consensus/consensus_internal.h"

#include "base/mem.h"

#include <sys/param.h>

#define AFTER_RESUME_US 5000000 /* connections have to be made, or found dead and made again */
#define AFTER_LOSS_US 2000000   /* twice the longest pause between two attempts to connect */
#define CATCH_UP_US 15000000    /* for voters that have just connected, and would complete a quorum */
#define GIVE_UP_US 15000000     /* on a quorum that is connected, but finalizes nothing */
#define ROUND_TRIPS 8           /* of a handshake and the first messages */
#define AGAIN_US 50000

/* ---- the contact ---- */

int64_t contact_deadline_after(int64_t deadline_us, int64_t resumed_us)
{
    return deadline_us == CONTACT_IS_WAIVED ? deadline_us : MAX(deadline_us, resumed_us + AFTER_RESUME_US);
}

enum contact contact_at(int64_t deadline_us, int64_t steady_us)
{
    if (deadline_us == CONTACT_HAS_QUORUM)
        return CONTACT_QUORUM;
    if (deadline_us == CONTACT_IS_WAIVED)
        return CONTACT_WAIVED;
    return steady_us < deadline_us ? CONTACT_SEEKING : CONTACT_CUT_OFF;
}

int64_t consensus_contact_deadline_us(const struct consensus *c)
{
    return c->contact.deadline_us;
}

int64_t consensus_contact_distance_us(const struct consensus *c)
{
    return c->contact.distance_us;
}

bool contact_is_alone(const struct consensus *c)
{
    enum contact contact = contact_at(c->contact.deadline_us, c->contact.steady_us);
    return contact == CONTACT_CUT_OFF || contact == CONTACT_WAIVED;
}

/* Each count is a part of the one before it. */
struct voter_counts {
    uint32_t live, unmetered, current;
};

/* Whether it can vote for a block on this node's head soon. If it is ahead, this node has to catch up. */
static bool is_current(const struct consensus *c, const struct node *n)
{
    return n->indirect || n->caught_up || n->final_height > c->final_height ||
           n->have_height > c->head.height ||
           (n->have_known && n->common_height + READY_BLOCKS >= c->head.height);
}

static struct voter_counts count_voters(const struct consensus *c)
{
    struct voter_counts counts = {0};
    const struct member_set *set = c->sets[c->head_set];
    for (const struct member *m = set->members; m < set->members + set->count; m++) {
        const struct node *n = &c->nodes[m->place];
        if (!node_votes(c, m->place) || !node_is_live(c, m->place) || n->traits.stuck)
            continue;
        bool self = m->place == c->self, unmetered = self || !node_is_metered(c, m->place);
        counts.live++;
        counts.unmetered += unmetered;
        counts.current += self || (unmetered && is_current(c, n));
    }
    return counts;
}

static int64_t find_deadline_us(struct consensus *c)
{
    struct contact_state *contact = &c->contact;
    const struct voter_counts counts = count_voters(c);
    uint32_t quorum = consensus_quorum(c);
    /* After a start, a voter that has yet to connect may be near. */
    bool is_metered = counts.live >= quorum && counts.unmetered < quorum &&
                      (counts.live == c->sets[c->head_set]->acting.count ||
                       contact->steady_us >= contact->resumed_us + AFTER_RESUME_US);
    if (stage_is_waived(c) || is_metered) {
        contact->lost_us = 0;
        return CONTACT_IS_WAIVED;
    }
    if (counts.current >= quorum) {
        contact->distance_us = pace_distance_us(c);
        return CONTACT_HAS_QUORUM;
    }
    if (contact->deadline_us == CONTACT_HAS_QUORUM)
        contact->lost_us = contact->steady_us;
    int64_t deadline_us = counts.unmetered >= quorum
                              ? MAX(contact->lost_us, contact->resumed_us) + CATCH_UP_US
                              : contact->lost_us + AFTER_LOSS_US;
    return contact_deadline_after(deadline_us + ROUND_TRIPS * contact->distance_us, contact->resumed_us);
}

void contact_follow(struct consensus *c)
{
    int64_t deadline_us = c->alone ? CONTACT_HAS_QUORUM : find_deadline_us(c);
    c->contact.has_changed |= deadline_us != c->contact.deadline_us;
    c->contact.deadline_us = deadline_us;
}

/* ---- deferred transactions ---- */

int64_t contact_patience_us(const struct consensus *c)
{
    return GIVE_UP_US + ROUND_TRIPS * c->contact.distance_us;
}

bool contact_defer(struct consensus *c, const struct pending_item *item)
{
    struct contact_state *contact = &c->contact;
    if (item->from || item->tx->staged == TX_STAGED || pending_add_item(contact->deferred, item, NULL))
        return false;
    if (!contact->deferring_us || contact->steady_us - contact->again_us > contact_patience_us(c))
        contact->deferring_us = contact->steady_us;
    contact->again_us = contact->steady_us + AGAIN_US;
    return true;
}

static void take_deferred(struct consensus *c, bool gives_up)
{
    mem_auto struct pending_item *items = NULL;
    size_t count = pending_take(c->contact.deferred, SIZE_MAX, SIZE_MAX, &items);
    for (const struct pending_item *item = items; item < items + count; item++) {
        if (!gives_up) {
            submit_own(c, item->tx, item->token, true);
            continue;
        }
        const struct submitter to = submitter_of(item);
        answer_verdict(c, &to, ERR_UNAVAILABLE, CONSENSUS_UNCONFIRMED);
        tx_free(item->tx);
    }
}

/* When the deferred transactions are due, on the steady clock. */
static int64_t deferred_due_us(const struct consensus *c)
{
    const struct contact_state *contact = &c->contact;
    bool seeks = contact_at(contact->deadline_us, contact->steady_us) == CONTACT_SEEKING;
    return seeks ? contact->deadline_us : contact->again_us;
}

void contact_act(struct consensus *c)
{
    struct contact_state *contact = &c->contact;
    contact_follow(c);
    if (contact->has_changed)
        answers_release(c);
    contact->has_changed = false;
    if (contact_is_alone(c) || contact->final_height != c->final_height)
        contact->deferring_us = 0;
    contact->final_height = c->final_height;
    if (!pending_count(contact->deferred) || contact->steady_us < deferred_due_us(c) || flight_is_rewind(c))
        return;
    bool gives_up =
        contact->deferring_us && contact->steady_us - contact->deferring_us >= contact_patience_us(c);
    if (gives_up)
        contact->deferring_us = 0;
    take_deferred(c, gives_up);
}

int64_t contact_wake(const struct consensus *c)
{
    const struct contact_state *contact = &c->contact;
    bool seeks = contact_at(contact->deadline_us, contact->steady_us) == CONTACT_SEEKING;
    if (flight_is_rewind(c) || (!pending_count(contact->deferred) && !(seeks && c->waiting_count)))
        return INT64_MAX;
    return c->now_us + MAX(deferred_due_us(c) - contact->steady_us, 0);
}
