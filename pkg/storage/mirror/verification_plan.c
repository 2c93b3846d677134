/* See verification_plan.h. */
#include "mirror/verification_plan.h"

#include <sys/param.h>

static uint64_t next_size(uint64_t bytes, int64_t took_us)
{
    uint64_t wanted = bytes * VERIFICATION_SLICE_US / (uint64_t)MAX(took_us, 1);
    return MIN(MAX(wanted - wanted % VERIFICATION_SLICE_MIN, VERIFICATION_SLICE_MIN), VERIFICATION_SLICE_MAX);
}

static void end_slice(struct verification *p, const struct verification_view *v, bool can_compare)
{
    uint64_t read = (v->drbd.read - p->read_before) % DRBD_READ_MODULUS;
    if (can_compare && v->epoch == p->epoch && read >= p->end - p->start) {
        p->slice = next_size(p->end - p->start, v->now_us - p->began_us);
        p->start = p->end;
    }
    p->end = 0;
    p->pause_end_us = v->now_us + MAX(v->now_us - p->began_us, VERIFICATION_PAUSE_MIN_US);
}

enum verification_step verification_next(struct verification *p, const struct verification_view *v)
{
    const struct drbd_status *d = &v->drbd;
    bool can_compare = v->in_sync && d->replicated && d->peer_primary && d->disk == DRBD_UP_TO_DATE;
    if (p->subject != v->subject || d->differs)
        *p = (struct verification){.subject = v->subject};
    if (d->verifying)
        return VERIFICATION_IDLE;
    if (p->end)
        end_slice(p, v, can_compare);
    if (can_compare && d->differs)
        return VERIFICATION_UNEQUAL;
    if (!can_compare || !v->is_due || !d->size)
        return VERIFICATION_IDLE;
    if (p->start >= d->size) {
        p->start = 0;
        return VERIFICATION_EQUAL;
    }
    if (v->now_us < p->pause_end_us)
        return VERIFICATION_PAUSE;
    if (d->host_is_verifying)
        return VERIFICATION_IDLE;
    p->end = MIN(p->start + (p->slice ?: VERIFICATION_SLICE_FIRST), d->size);
    p->read_before = d->read;
    p->epoch = v->epoch;
    p->began_us = v->now_us;
    return VERIFICATION_START;
}
