/*
 * Proves that the replicas are equal. DRBD takes an older image of a disk for the disk that has just left,
 * and resynchronizes only the latest writes. So a replica is unverified from each time that it is attached
 * until the secondary has compared the two.
 */
#include "mirror/mirror_internal.h"

#include "base/clock.h"
#include "base/fnv.h"
#include "base/mem.h"
#include "base/rand.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#define DAY_S INT64_C(86400)
#define PERIOD_S (30 * DAY_S)

static const json_t *peer_entry(const struct mirror_pass *p)
{
    return json_at(p->record, "replicas", mirror_peer_of(p->record, p->node->name));
}

/* holder: a note, or an entry of the record. This node's entry may be older than its note. */
static bool is_verified(const struct mirror_pass *p, const json_t *holder)
{
    const char *attachment = json_str_or_empty(holder, "attachment");
    return strstr(json_str_or_empty(p->replica.note, "verified"), attachment) ||
           mirror_is_verified(p->record, attachment);
}

bool mirror_is_own_replica_verified(const struct mirror_pass *p)
{
    return is_verified(p, p->replica.note);
}

/* ---- the note ---- */

int mirror_note_attachment(struct mirror_pass *p, struct err *err)
{
    json_t *note = p->replica.note;
    char attachment[MIRROR_TOKEN_LEN + 1];
    if (json_object_del(note, "new") == 0)
        return replica_save(&p->replica, err);
    mem_auto char *fingerprint = is_verified(p, note) ? replica_fingerprint(&p->replica) : NULL;
    rand_suffix(attachment, MIRROR_TOKEN_LEN);
    json_set_str(note, "attachment", attachment);
    json_set_str(note, "fingerprint", fingerprint ?: "");
    return replica_save(&p->replica, err);
}

/* A secondary has written alone if the primary's disk has failed, so that one is not intact. */
void mirror_note_takeover(struct mirror_pass *p)
{
    json_t *note = p->replica.note;
    bool is_ahead;
    if (!drbd_has_written_alone(p->replica.metadata, &is_ahead, &(struct err){0}) && !is_ahead)
        json_object_set_new(note, "unmounted", json_true());
    if (!is_verified(p, note))
        json_set_str(note, "unverifiedTakeover", json_str_or_empty(note, "fingerprint"));
    else
        json_object_del(note, "unverifiedTakeover");
}

void mirror_report_verification(json_t *entry, const json_t *note)
{
    static const char *const members[] = {"verified", "verifiedAt", "unverifiedTakeover"};
    if (note)
        json_set_str(entry, "attachment", json_str_or_empty(note, "attachment"));
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++)
        if (json_at(note, members[i]))
            json_object_set(entry, members[i], json_at(note, members[i]));
}

/* ---- which replica is retained ---- */

/* After a shutdown of both nodes, and for btrfs after a power cut, equal fingerprints show that the successor
 * has had the last write. If this node has been replaced, the successor may be the secondary by now. */
bool mirror_doubts_successor(const struct mirror_pass *p)
{
    const char *node;
    json_t *entry;
    json_object_foreach(json_at(p->record, "replicas"), node, entry)
    {
        const char *of_successor = strcmp(node, p->node->name) ? json_str(entry, "unverifiedTakeover") : NULL;
        mem_auto char *own = of_successor ? replica_fingerprint(&p->replica) : NULL;
        if (of_successor && (!own || strcmp(own, of_successor) != 0))
            return true;
    }
    return false;
}

/* Once for each attachment of the primary, so that a failing disk there does not fill this one. */
int mirror_note_doubt(struct mirror_pass *p, struct err *err)
{
    if (!p->drbd.differs || !p->drbd.peer_primary || is_verified(p, peer_entry(p)))
        return 0;
    mem_auto char *name =
        mem_printf("%016" PRIx64, fnv64_text(FNV64_START, json_str_or_empty(peer_entry(p), "attachment")));
    if (json_at(p->replica.note, "doubts") || replica_was_retained_as(&p->replica, name))
        return 0;
    json_set_str(p->replica.note, "doubts", name);
    return replica_save(&p->replica, err);
}

/* ---- comparing ---- */

/* A time in the future comes from a wrong clock. */
static int64_t verified_at(const json_t *holder, int64_t now_s)
{
    int64_t at_s = json_int_or(0, holder, "verifiedAt");
    return at_s > 0 && at_s <= now_s + DAY_S ? at_s : 0;
}

static bool is_due(const struct mirror_pass *p)
{
    int64_t now_s = clock_wall_us() / MIRROR_SECOND;
    int64_t last_s = MAX(verified_at(p->replica.note, now_s), verified_at(peer_entry(p), now_s));
    return !is_verified(p, p->replica.note) || !is_verified(p, peer_entry(p)) || now_s - last_s >= PERIOD_S;
}

static int note_equal(struct mirror_pass *p, const char *attachments, struct err *err)
{
    json_set_str(p->replica.note, "verified", attachments);
    json_set_int(p->replica.note, "verifiedAt", clock_wall_us() / MIRROR_SECOND);
    p->repeats = true;
    return replica_save(&p->replica, err);
}

static int repair(struct mirror_pass *p, struct err *err)
{
    if (drbd_invalidate(&p->replica.resource, err))
        return err->code;
    mem_auto char *message =
        mem_printf("The replica on node %s differs from the primary, and is resynchronized. Its disk may be "
                   "failing, or may have been restored from an older image",
                   p->node->name);
    mirror_event(p, EVENT_WARNING, "ReplicaDiffers", message);
    p->repeats = true;
    return 0;
}

int mirror_verify(struct mirror_pass *p, struct err *err)
{
    const json_t *note = p->replica.note;
    struct verification *progress = &p->memory->verification;
    if (!json_str(peer_entry(p), "attachment")) /* its release would take a verification for a resync */
        return 0;
    mem_auto char *attachments = mem_printf("%s %.*s", json_str_or_empty(note, "attachment"),
                                            MIRROR_TOKEN_LEN, json_str(peer_entry(p), "attachment"));
    const struct verification_view view = {.drbd = p->drbd,
                                           .in_sync = json_bool_at(p->record, "inSync"),
                                           .is_due = is_due(p),
                                           .subject = fnv64_text(FNV64_START, attachments),
                                           .epoch = json_int_or(0, p->record, "epoch"),
                                           .now_us = clock_mono_us()};
    switch (verification_next(progress, &view)) {
    case VERIFICATION_PAUSE:
        mirror_again(p, progress->pause_end_us - view.now_us);
        return 0;
    case VERIFICATION_START:
        return drbd_verify(&p->replica.resource, json_str_or_empty(note, "connection", "local"),
                           json_str_or_empty(note, "connection", "remote"), progress->start, progress->end,
                           err);
    case VERIFICATION_EQUAL:
        return note_equal(p, attachments, err);
    case VERIFICATION_UNEQUAL:
        return repair(p, err);
    default:
        return 0;
    }
}
