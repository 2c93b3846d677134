/*
 * Publishes the core's contact with a quorum to other threads. See contact.h.
 *
 * They get a deadline and no state, since the core's thread may be busy when the deadline passes. They also
 * look for a pause of the process themselves, since they may run before that thread after one.
 */
#include "ledger/contact.h"

#include "base/clock.h"
#include "ledger/ledger_internal.h"

#include <sys/param.h>

int64_t ledger_resumed_us(struct ledger *ledger)
{
    int64_t resumed_us = atomic_load(&ledger->contact.attached_us);
    pthread_rwlock_rdlock(&ledger->ops_lock);
    const struct ledger_peer_ops *ops = ledger->ops;
    if (ops && ops->resumed_us)
        resumed_us = MAX(resumed_us, ops->resumed_us(ops->arg));
    pthread_rwlock_unlock(&ledger->ops_lock);
    return resumed_us;
}

int64_t ledger_contact_deadline_us(struct ledger *ledger)
{
    int64_t deadline_us = atomic_load(&ledger->contact.deadline_us);
    return deadline_us == CONTACT_HAS_QUORUM ? deadline_us
                                             : contact_deadline_after(deadline_us, ledger_resumed_us(ledger));
}

enum contact ledger_contact(struct ledger *ledger)
{
    int64_t deadline_us = ledger_contact_deadline_us(ledger);
    return contact_at(deadline_us, clock_mono_us());
}

bool ledger_was_cut_off(struct ledger *ledger, int64_t since_us)
{
    return ledger_contact(ledger) == CONTACT_CUT_OFF || atomic_load(&ledger->contact.cut_off_us) >= since_us;
}

bool ledger_contact_publish(struct ledger *ledger)
{
    struct ledger_contact *contact = &ledger->contact;
    int64_t before_us = atomic_load(&contact->deadline_us);
    int64_t deadline_us = consensus_contact_deadline_us(ledger->core);
    atomic_store_explicit(&contact->distance_us, consensus_contact_distance_us(ledger->core),
                          memory_order_relaxed);
    if (deadline_us == CONTACT_HAS_QUORUM && before_us == deadline_us)
        return false;
    deadline_us = contact_deadline_after(deadline_us, ledger_resumed_us(ledger));
    int64_t now_us = clock_mono_us();
    enum contact announced = contact->announced;
    contact->announced = contact_at(deadline_us, now_us);
    if (contact->announced == CONTACT_CUT_OFF || ledger_contact(ledger) == CONTACT_CUT_OFF)
        atomic_store(&contact->cut_off_us, now_us);
    atomic_store(&contact->deadline_us, deadline_us);
    if (deadline_us != before_us)
        read_barriers_follow_contact(ledger);
    return contact->announced != announced;
}

int64_t ledger_contact_wake_us(const struct ledger *ledger)
{
    const struct ledger_contact *contact = &ledger->contact;
    return contact->announced == CONTACT_SEEKING ? atomic_load(&contact->deadline_us) : INT64_MAX;
}

/* ---- staging ---- */

static void set_staging(struct ledger *ledger, void *staging)
{
    ledger->contact.staging = *(const struct ledger_staging *)staging;
}

void ledger_stage_by(struct ledger *ledger, ledger_staging_fn fn, void *arg)
{
    ledger_call(ledger, set_staging, &(struct ledger_staging){fn, arg});
}

/* Changes of the members have their own rules for finality, and some are made to regain a quorum. */
void ledger_contact_stage(struct ledger *ledger, struct work *submission)
{
    struct tx *tx = submission->tx;
    const struct ledger_staging *staging = &ledger->contact.staging;
    if (ledger->only_member || tx->staged || !staging->fn)
        return;
    for (size_t i = 0; i < tx->output_count; i++)
        if (ledger_is_about_members(&tx->outputs[i].key))
            return;
    if (!staging->fn(staging->arg, tx))
        return;
    tx->staged = TX_STAGED_OR_ALONE;
    submission->staged_us = ledger->contact.announced == CONTACT_QUORUM ? clock_mono_us() : 0;
}

bool ledger_contact_is_in_doubt(struct ledger *ledger, const struct work *submission)
{
    return submission->staged_us && ledger_was_cut_off(ledger, submission->staged_us);
}
