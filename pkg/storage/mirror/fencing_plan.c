/* See fencing_plan.h. */
#include "mirror/fencing_plan.h"

static enum fencing_step propose(const struct fencing_view *v, enum fencing_step change)
{
    return v->may_propose ? change : FENCING_AWAIT;
}

static bool has_data(const struct fencing_view *v)
{
    return v->drbd.disk >= DRBD_CONSISTENT ||
           (v->drbd.disk != DRBD_DISKLESS && v->has_last_data && !v->in_sync);
}

static bool may_be_outdated(const struct fencing_view *v)
{
    return v->in_sync && v->drbd.disk == DRBD_CONSISTENT && !v->peer_is_gone;
}

static enum fencing_step await_peer(const struct fencing_view *v)
{
    if (v->drbd.link == DRBD_STANDALONE)
        return v->has_peer && !v->halting ? FENCING_CONNECT : FENCING_AWAIT;
    return v->same_peer ? FENCING_AWAIT : FENCING_DISCONNECT;
}

/* It is disconnected when it is promoted, so that a deposed primary finds nobody to resume with. */
static enum fencing_step become_primary(const struct fencing_view *v)
{
    if (v->drbd.disk == DRBD_DISKLESS)
        return FENCING_RESET;
    if (!has_data(v) || may_be_outdated(v))
        return await_peer(v);
    if (v->leaving)
        return FENCING_IDLE;
    if (!v->granted)
        return propose(v, FENCING_PROPOSE_ALONE);
    return v->drbd.link == DRBD_STANDALONE ? FENCING_PROMOTE : FENCING_DISCONNECT;
}

/* Proposing the return ends the grant, so no mount can succeed while that is pending. */
static enum fencing_step mount_first(const struct fencing_view *v)
{
    if (!v->granted)
        return propose(v, FENCING_PROPOSE_ALONE);
    return v->mount_has_failed && v->peer_is_intact ? propose(v, FENCING_PROPOSE_RETURN) : FENCING_MOUNT;
}

/* Connecting comes before the changes of the record: without a quorum, only the peer's return resumes I/O. */
static enum fencing_step stay_primary(const struct fencing_view *v)
{
    const struct drbd_status *d = &v->drbd;
    if (!has_data(v) && !d->replicated)
        return FENCING_DEPOSE;
    if (v->never_mounted && !d->suspended && !v->halting)
        return mount_first(v);
    if (d->link != DRBD_STANDALONE && !v->same_peer)
        return FENCING_DISCONNECT;
    bool needs_grant = !d->replicated && (v->in_sync || d->suspended) && !v->granted;
    if (needs_grant && v->may_propose)
        return FENCING_PROPOSE_ALONE;
    if (d->suspended && v->granted)
        return FENCING_RESUME;
    if (d->link == DRBD_STANDALONE && v->has_peer && !v->halting)
        return FENCING_CONNECT;
    if (d->suspended)
        return FENCING_AWAIT;
    if (d->replicated && !v->in_sync && v->may_propose)
        return FENCING_PROPOSE_IN_SYNC;
    if (v->leaving && (v->halting || d->replicated))
        return FENCING_RELEASE;
    if (!v->mounted && v->started)
        return FENCING_MOUNT;
    return needs_grant || d->replicated != v->in_sync ? FENCING_AWAIT : FENCING_IDLE;
}

/* When both nodes have booted, a takeover would make the other replica be retained. */
static bool needs_takeover(const struct fencing_view *v)
{
    if (v->drbd.link != DRBD_CONNECTED)
        return v->peer_is_late && !may_be_outdated(v);
    return (!v->drbd.peer_primary && !v->defers) || v->drbd.peer_disk == DRBD_DISKLESS || v->forced;
}

static enum fencing_step stay_secondary(const struct fencing_view *v)
{
    const struct drbd_status *d = &v->drbd;
    if (v->halting)
        return d->link == DRBD_STANDALONE ? FENCING_IDLE : FENCING_DISCONNECT;
    bool is_unfit = v->in_sync && d->disk < DRBD_CONSISTENT, takes_over = v->in_sync && needs_takeover(v);
    if (is_unfit)
        return propose(v, FENCING_PROPOSE_WITHDRAW);
    if (takes_over && v->may_propose)
        return FENCING_PROPOSE_TAKEOVER;
    if (d->disk == DRBD_DISKLESS)
        return v->committed ? FENCING_RESET : FENCING_AWAIT;
    if (d->link != DRBD_STANDALONE && !v->same_peer)
        return FENCING_DISCONNECT;
    if (d->link == DRBD_STANDALONE && v->has_peer && (v->in_sync || v->needs_resync))
        return FENCING_CONNECT;
    /* Before the promotion, DRBD could take a former primary for the newer replica. */
    if (d->link == DRBD_STANDALONE && v->has_peer && v->promoted)
        return v->committed ? FENCING_CONNECT_DISCARDING : FENCING_AWAIT;
    return takes_over ? FENCING_AWAIT : FENCING_IDLE;
}

enum fencing_step fencing_next(const struct fencing_view *v)
{
    if (v->drbd.disk == DRBD_NO_DISK)
        return FENCING_ATTACH;
    if (v->is_primary)
        return v->drbd.primary ? stay_primary(v) : become_primary(v);
    if (v->drbd.primary)
        return v->committed ? FENCING_DEPOSE : FENCING_AWAIT;
    return stay_secondary(v);
}
