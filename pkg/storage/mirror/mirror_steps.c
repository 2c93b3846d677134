/* Gives the state machine of fencing_plan.h its view, and carries its steps out. */
#include "mirror/mirror_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "base/rand.h"
#include "base/timefmt.h"
#include "mirror/pairing_plan.h"
#include "object/storage.h"
#include "volume/local/kept_lineage.h"
#include "volume/local/loop_image.h"

#include <string.h>

/* After DRBD has noticed a loss, and after the majority has returned. A primary that runs and has a quorum
 * commits first. */
#define FAILOVER_US (5 * MIRROR_SECOND)
/* A node that has had no majority after the first of these times does not rely on the witness any more,
 * because its peer may have done so after the second. */
#define WITNESS_US (8 * MIRROR_SECOND)
#define WITNESS_FAILOVER_US (12 * MIRROR_SECOND)
#define BOOT_US (60 * MIRROR_SECOND)   /* how long a node that has booted waits for its peer to boot */
#define MERGE_US (180 * MIRROR_SECOND) /* and, after a partition, for the peer's commits or its replica */
#define DEFER_US (15 * MIRROR_SECOND)
#define MAINTENANCE_US (3600 * MIRROR_SECOND)
#define MOUNT_TRIES 3
#define CONNECT_PAUSE_US (2 * MIRROR_SECOND)
#define RESET_PAUSE_US (10 * MIRROR_SECOND)

/* ---- the view ---- */

/* What DRBD is to be given, the caller's; NULL: the peer has not reported yet. */
static json_t *wanted_connection(const struct mirror_pass *p)
{
    const json_t *peer = json_at(p->record, "replicas", mirror_peer_of(p->record, p->node->name));
    pthread_mutex_lock(&p->node->host_lock);
    mem_auto char *own = mirror_network_address(mirror_network_key(p->node->network));
    pthread_mutex_unlock(&p->node->host_lock);
    mem_auto char *other = mirror_network_address(json_str(peer, "key"));
    int64_t port = json_int_or(0, peer, "port");
    if (!own || !other || !strcmp(own, other) || port <= 0 || port > UINT16_MAX)
        return NULL;
    return json_pack(
        "{sO ss so so so}", "key", json_at(peer, "key"), "address", json_str_or_empty(peer, "address"),
        "local", json_sprintf("%s:%d", own, (int)json_int_or(0, p->replica.note, "port")), "remote",
        json_sprintf("%s:%d", other, (int)port), "secret",
        json_sprintf("%s-%jd", json_str(p->record, "id"), (intmax_t)json_int_or(0, p->record, "pair")));
}

static bool has_own_token(const struct mirror_pass *p)
{
    return *p->memory->token &&
           !strcmp(json_str_or_empty(p->record, "replicas", p->node->name, "token"), p->memory->token);
}

/* Returns for how long there has been no connection. */
static int64_t update_memory(struct mirror_pass *p)
{
    struct mirror_volume *m = p->memory;
    bool connected = p->drbd.link == DRBD_CONNECTED;
    m->disconnected_us = connected ? 0 : m->disconnected_us ?: clock_mono_us();
    m->connected_us = connected ? m->connected_us ?: clock_mono_us() : 0;
    m->unattached_us = p->drbd.disk == DRBD_NO_DISK ? clock_mono_us() : m->unattached_us;
    int64_t alone_us = connected ? 0 : clock_mono_us() - m->disconnected_us;
    m->has_witness = connected || (m->has_witness && (p->partition.majority || alone_us < WITNESS_US));
    bool other_half_may_commit = !p->partition.quorum && p->partition.members % 2 == 0;
    m->may_lack_commits = !m->has_witness && (m->may_lack_commits || other_half_may_commit);
    m->quorum_us = p->partition.quorum ? m->quorum_us ?: clock_mono_us() : 0;
    m->granted = mirror_is_primary(p->record, p->node->name) && !json_bool_at(p->record, "inSync") &&
                 (m->granted || (has_own_token(p) && p->committed));
    return alone_us;
}

/* The peer may have run alone by a commit that is not final. A returning quorum does not show that commit
 * at once. So "in sync" counts only after DRBD has compared the replicas. */
static bool trusts_in_sync(const struct mirror_pass *p)
{
    const struct mirror_volume *m = p->memory;
    if (!p->partition.quorum)
        return !p->partition.by_witness || m->has_witness;
    return !m->may_lack_commits || clock_mono_us() - m->quorum_us >= MERGE_US;
}

bool mirror_may_write(const struct mirror_pass *p)
{
    return p->partition.majority && (!json_bool_at(p->record, "inSync") || trusts_in_sync(p));
}

static struct fencing_view view_of(struct mirror_pass *p, const json_t *connection)
{
    const json_t *record = p->record, *note = p->replica.note;
    const struct partition_view *side = &p->partition;
    int64_t alone_us = update_memory(p);
    bool in_sync = json_bool_at(record, "inSync"), halting = p->node->halting;
    bool mounted = mounts_has(p->replica.point);
    bool is_target = !strcmp(json_str_or_empty(record, "target"), p->node->name);
    bool is_to_leave = halting || (in_sync && json_at(record, "target") && !is_target);
    return (struct fencing_view){
        .is_primary = mirror_is_primary(record, p->node->name),
        .in_sync = in_sync,
        .committed = p->committed,
        .promoted = mirror_primary_writes(record),
        .needs_resync = mirror_has_state(record, json_str_or_empty(record, "primary"), MIRROR_INCONSISTENT),
        .started = json_bool_at(record, "started"),
        .forced =
            is_target && (json_bool_at(record, "forced") ||
                          json_bool_at(record, "replicas", json_str_or_empty(record, "primary"), "busy")),
        .may_propose = mirror_may_write(p) && !(has_own_token(p) && !p->committed),
        .granted = p->memory->granted,
        .drbd = p->drbd,
        .has_peer = connection,
        .same_peer = json_equal(connection, json_at(note, "connection")),
        .peer_is_late = alone_us >= (side->quorum ? FAILOVER_US : WITNESS_FAILOVER_US) &&
                        clock_mono_us() - p->memory->majority_us >= FAILOVER_US,
        .peer_is_gone = alone_us >= BOOT_US && clock_mono_us() - p->memory->unattached_us >= BOOT_US,
        .defers = !mirror_is_own_replica_verified(p) && clock_mono_us() - p->memory->connected_us < DEFER_US,
        .has_last_data = json_at(note, "epoch") || json_at(note, "source") ||
                         (json_bool_at(record, "stale") && p->drbd.disk == DRBD_OUTDATED),
        .mounted = mounted,
        .never_mounted = json_bool_at(note, "unmounted") && !mounted,
        .mount_has_failed = p->memory->failed_mounts >= MOUNT_TRIES,
        .peer_is_intact = mirror_may_return(record),
        .leaving = is_to_leave && !kept_directory_is_mounted(p->replica.link),
        .halting = halting,
    };
}

static const char *state_of(const struct fencing_view *v)
{
    const struct drbd_status *d = &v->drbd;
    if (!v->is_primary)
        return d->disk >= DRBD_OUTDATED ? MIRROR_CONSISTENT : MIRROR_INCONSISTENT;
    if (!d->primary && d->disk == DRBD_INCONSISTENT && !v->has_last_data)
        return MIRROR_INCONSISTENT;
    if (!d->primary || d->suspended || v->never_mounted)
        return MIRROR_WAITING;
    return d->replicated ? MIRROR_REPLICATING : d->link == DRBD_CONNECTED ? MIRROR_RESYNCING : MIRROR_ALONE;
}

/* The other node needs this one's vote until it can write alone. */
static bool is_released(const struct mirror_pass *p, const struct fencing_view *v)
{
    if (!v->halting || !p->partition.majority)
        return v->halting;
    if (v->is_primary)
        return !v->drbd.primary && (!v->in_sync || v->drbd.link != DRBD_CONNECTED);
    return !v->in_sync && p->committed && v->promoted;
}

/* ---- the steps ---- */

static int propose(struct mirror_pass *p, enum fencing_step change, struct err *err)
{
    struct mirror_volume *m = p->memory;
    char token[MIRROR_TOKEN_LEN + 1], now[TIMEFMT_MAX];
    bool asks_for_grant = change == FENCING_PROPOSE_ALONE || change == FENCING_PROPOSE_TAKEOVER;
    if (!asks_for_grant) { /* beforehand, since a write that fails may still take effect */
        m->granted = false;
        *m->token = '\0';
    }
    rand_suffix(token, MIRROR_TOKEN_LEN);
    timefmt_seconds(now, clock_wall_us() / MIRROR_SECOND);
    if (!mirror_record_apply(p->record, change, p->node->name, now))
        return err_set(err, ERR_INVALID, "the record does not allow the change");
    p->state = asks_for_grant ? MIRROR_WAITING : p->state;
    if (mirror_write(p, token, err))
        return err->code;
    if (asks_for_grant)
        memcpy(m->token, token, sizeof(token));
    return 0;
}

/* For the steps that could otherwise repeat without a pause. */
static bool is_due(struct mirror_pass *p, int64_t *due_us, int64_t pause_us)
{
    int64_t now_us = clock_mono_us();
    if (now_us < *due_us) {
        mirror_again(p, *due_us - now_us);
        return false;
    }
    *due_us = now_us + pause_us;
    return p->repeats = true;
}

static int connect_to(struct mirror_pass *p, json_t *connection, bool discards, struct err *err)
{
    if (!is_due(p, &p->memory->connect_due_us, CONNECT_PAUSE_US))
        return 0;
    if (!json_equal(connection, json_at(p->replica.note, "connection"))) {
        json_object_set(p->replica.note, "connection", connection);
        if (replica_save(&p->replica, err))
            return err->code;
    }
    bool verifies = json_str(p->record, "replicas", mirror_peer_of(p->record, p->node->name), "attachment");
    return mirror_update_network(p->node, true, err)
               ?: drbd_connect(&p->replica.resource, json_str(connection, "local"),
                               json_str(connection, "remote"), json_str(connection, "secret"), discards,
                               verifies, err);
}

/* Before it writes alone. */
static int note_grant(struct mirror_pass *p, struct err *err)
{
    if (!json_at(p->replica.note, "epoch") && json_bool_at(p->record, "started"))
        mirror_note_takeover(p);
    json_set_int(p->replica.note, "epoch", json_int_or(0, p->record, "epoch"));
    json_object_set_new(p->replica.note, "unconfirmed", json_boolean(!p->final));
    return replica_save(&p->replica, err);
}

static int mount_replica(struct mirror_pass *p, struct err *err)
{
    int rc = mirror_run_task(p, &(struct mirror_task){.kind = MIRROR_MOUNT}, err);
    p->memory->failed_mounts = rc == ERR_CORRUPT ? p->memory->failed_mounts + 1 : 0;
    return rc;
}

static int release(struct mirror_pass *p, struct err *err)
{
    int rc = mirror_run_task(p, &(struct mirror_task){.kind = MIRROR_RELEASE}, err);
    p->memory->busy_us = rc == ERR_EXISTS ? p->memory->busy_us ?: clock_mono_us() : 0;
    return rc;
}

static int take(struct mirror_pass *p, enum fencing_step step, json_t *connection, struct err *err)
{
    const struct replica *r = &p->replica;
    switch (step) {
    case FENCING_ATTACH:
        return mirror_note_attachment(p, err) ?: drbd_attach(&r->resource, r->image, r->metadata, err);
    case FENCING_RESET:
        return is_due(p, &p->memory->reset_due_us, RESET_PAUSE_US) ? replica_down(r, err) : 0;
    case FENCING_CONNECT:
    case FENCING_CONNECT_DISCARDING:
        return connect_to(p, connection, step == FENCING_CONNECT_DISCARDING, err);
    case FENCING_DISCONNECT:
        return replica_disconnect(r, err);
    case FENCING_PROMOTE:
        p->memory->failed_mounts = 0;
        return note_grant(p, err) ?: drbd_promote(&r->resource, err);
    case FENCING_RESUME:
        return note_grant(p, err) ?: drbd_resume(&r->resource, err);
    case FENCING_MOUNT:
        return mount_replica(p, err);
    case FENCING_RELEASE:
        return release(p, err);
    case FENCING_DEPOSE:
        return replica_depose(r, &p->drbd, err);
    default:
        return propose(p, step, err);
    }
}

/* ---- between them ---- */

static int update_note(struct mirror_pass *p, const struct fencing_view *v, struct err *err)
{
    json_t *note = p->replica.note;
    json_auto_t *before = json_copy(note);
    if (json_int_or(0, p->record, "pair") > json_int_or(0, note, "pair"))
        json_object_set(note, "pair", json_at(p->record, "pair"));
    if (v->is_primary && p->final && (v->granted || (v->in_sync && v->drbd.replicated)))
        json_object_del(note, "unconfirmed");
    if (v->mounted) /* by a release that does not know that member */
        json_object_del(note, "unmounted");
    if (v->in_sync && mirror_is_member(p->record, json_str_or_empty(p->record, "former")) && v->is_primary)
        json_object_del(note, "unverifiedTakeover"); /* the former primary has seen it */
    return json_equal(before, note) ? 0 : replica_save(&p->replica, err);
}

/* The volume's capacity says that it has grown. A secondary that lacks the space can never connect again once
 * the primary has grown alone, so that waits until it could be replaced. */
static int grow(struct mirror_pass *p, const struct fencing_view *v, struct err *err)
{
    json_t *capacity = json_at(p->volume, "spec", "capacity");
    uint64_t bytes = replica_size(storage_size(p->record));
    if (replica_grow(&p->replica, mirror_image_size(p->record), err))
        return err->code;
    if (storage_size(p->record) <= storage_size(capacity))
        return 0;
    loop_image_refresh_all(p->replica.image); /* a crash may have come between that and the allocation */
    loop_image_refresh_all(p->replica.metadata);
    if (!v->is_primary)
        return 0;
    mirror_poll(p);
    bool is_alone = v->drbd.link != DRBD_CONNECTED;
    if (!v->mounted || !mirror_may_write(p) || (!is_alone && !v->drbd.replicated) || v->drbd.verifying)
        return 0;
    if (is_alone && json_at(p->record, "secondary") &&
        clock_mono_us() - p->memory->disconnected_us < PAIRING_REPLACE_US)
        return 0;
    struct mirror_task task = {.kind = MIRROR_EXPAND, .bytes = bytes, .is_alone = is_alone};
    int rc = mirror_run_task(p, &task, err);
    if (rc || !task.done)
        return rc;
    json_object_set(capacity, "storage", json_at(p->record, "storage"));
    return mirror_write(p, NULL, err);
}

/* A failure of one of these does not hold up the next. */
static int maintain(struct mirror_pass *p, const struct fencing_view *v, struct err *err)
{
    mirror_again(p, MAINTENANCE_US);
    int rc = v->drbd.primary && p->final ? mirror_remove_source(p, err) : 0;
    bool is_resync_target = v->drbd.disk == DRBD_INCONSISTENT && v->drbd.peer_disk == DRBD_UP_TO_DATE;
    rc = (is_resync_target ? drbd_set_rates(&p->replica.resource, err) : 0) ?: rc;
    rc = (v->is_primary || v->halting ? 0 : mirror_verify(p, err)) ?: rc;
    rc = replica_reserve(&p->replica, err) ?: rc;
    return grow(p, v, err) ?: rc;
}

int mirror_step(struct mirror_pass *p, struct err *err)
{
    json_auto_t *connection = wanted_connection(p);
    mirror_follow_job(p);
    if (p->drbd.primary && (json_at(p->record, "target") || p->node->halting))
        replica_detach_host_mounts(&p->replica);
    const struct fencing_view v = view_of(p, connection);
    enum fencing_step step = fencing_next(&v);
    p->memory->busy_us = step == FENCING_RELEASE ? p->memory->busy_us : 0;
    p->state = state_of(&v);
    p->released = is_released(p, &v);
    if (update_note(p, &v, err))
        return err->code;
    bool awaits_time = v.is_primary
                           ? json_at(p->record, "target") || json_bool_at(p->replica.note, "unconfirmed")
                           : v.in_sync && (v.drbd.link != DRBD_CONNECTED || !v.drbd.peer_primary);
    if (step == FENCING_AWAIT || awaits_time || v.halting)
        mirror_poll(p);
    if (step == FENCING_IDLE)
        return maintain(p, &v, err);
    if (step == FENCING_AWAIT)
        return 0;
    bool has_pause = step == FENCING_RESET || step == FENCING_CONNECT || step == FENCING_CONNECT_DISCARDING;
    int rc = take(p, step, connection, err);
    p->repeats = !rc && (p->repeats || !has_pause);
    return rc;
}
