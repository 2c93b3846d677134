/*
 * Copies volumes of this node as they are at one moment, for which all their pods are frozen once. Of a
 * copy-on-write volume, a snapshot is taken then, and read afterwards. Of a plain directory, the files that
 * the pods write to are read then.
 *
 * One volume is read at a time, so that a frozen pod has the disk to itself. Long copies take turns.
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cgroup/file_leases.h"
#include "cgroup/pod_freeze.h"
#include "object/storage_source.h"
#include "replication/copy_internal.h"
#include "volume/claim_volume.h"
#include "volume/cow/subvolume.h"
#include "volume/local/size_limit.h"
#include "volume/local/unrestored.h"

#include <assert.h>
#include <sys/param.h>

#define TURN_US (2 * REPLICATION_SECOND)
#define TOO_SLOW SOURCE_TOO_SLOW /* stored in ClaimSnapshots */

struct part {
    struct volume_copy *copy;
    const char *path;
    bool is_directory;
    char *identity;    /* of a directory */
    int64_t frozen_us; /* how long reading it has taken against the limit of a freeze */
    struct volume_snapshot snapshot;
};

struct copying {
    struct replication *keep;
    struct part parts[KEPT_GROUP_MAX], *end;
    struct part *at_hand; /* to which a failure belongs */
    size_t directories;
    bool changed;    /* the pods have to be frozen */
    int64_t turn_us; /* when its turn began */
    int64_t read_us; /* the length of its earlier turns */
};

#define each_part(p, c) for (struct part *p = (c)->parts; p < (c)->end; p++)

bool replication_was_too_slow(const char *problem)
{
    return !strncmp(problem, TOO_SLOW, strlen(TOO_SLOW));
}

/* ---- turns ---- */

void replication_begin_turn(struct replication *k)
{
    pthread_mutex_lock(&k->lock);
    for (uint64_t ticket = k->next_ticket++; ticket != k->turn;)
        pthread_cond_wait(&k->turn_ended, &k->lock);
    pthread_mutex_unlock(&k->lock);
}

void replication_end_turn(struct replication *k)
{
    pthread_mutex_lock(&k->lock);
    k->turn++;
    pthread_cond_broadcast(&k->turn_ended);
    pthread_mutex_unlock(&k->lock);
}

static void begin_turn(struct copying *c)
{
    replication_begin_turn(c->keep);
    c->turn_us = clock_mono_us();
}

static void end_turn(struct copying *c)
{
    c->read_us += clock_mono_us() - c->turn_us;
    replication_end_turn(c->keep);
}

static void yield_turn(void *arg)
{
    struct copying *c = arg;
    if (clock_mono_us() - c->turn_us < TURN_US)
        return;
    end_turn(c);
    begin_turn(c);
}

static struct copy_place yielding(struct copying *c, struct copy_place place)
{
    place.yield = yield_turn;
    place.yield_arg = c;
    return place;
}

/* ---- the steps for one volume ---- */

typedef int (*step_fn)(struct copying *c, struct part *p, struct err *err);

static int for_each(struct copying *c, bool directories, step_fn step, struct err *err)
{
    each_part(p, c)
    {
        c->at_hand = p;
        if (p->is_directory == directories && step(c, p, err))
            return err->code;
    }
    c->at_hand = NULL;
    return 0;
}

static bool is_known(const struct volume_copy *copy)
{
    mem_auto char *id = copy_id(&copy->index);
    return copy->known && !strcmp(id, copy->known);
}

/* A copy that has not been published may be of another moment than those of the other volumes. */
static int flush(struct copying *c, struct part *p, struct err *err)
{
    struct volume_version version;
    if (volume_flush(p->path, p->copy->place.stopping, &version, err))
        return err->code;
    c->changed |= !copy_is_current(p->copy->memory, &version, &p->copy->index) ||
                  (c->end - c->parts > 1 && !is_known(p->copy));
    return 0;
}

static int prepare_snapshot(struct copying *c, struct part *p, struct err *err)
{
    (void)c;
    return volume_snapshot_prepare(&p->snapshot, p->path, p->copy->place.shelf, err);
}

static int take_snapshot(struct copying *c, struct part *p, struct err *err)
{
    (void)c;
    return volume_snapshot_take(&p->snapshot, err);
}

static int read_snapshot(struct copying *c, struct part *p, struct err *err)
{
    const struct copy_place place = yielding(c, p->copy->place);
    int rc = 0;
    if (!copy_is_current(p->copy->memory, &p->snapshot.version, &p->copy->index) &&
        !(rc = volume_snapshot_open(&p->snapshot, err))) {
        begin_turn(c);
        rc = copy_make_of_snapshot(&place, &p->snapshot, p->copy->memory, &p->copy->index, err);
        end_turn(c);
    }
    volume_snapshot_delete(&p->snapshot);
    return rc;
}

static int read_directory(struct copying *c, struct part *p, struct err *err)
{
    const struct copy_place place = yielding(c, p->copy->place);
    p->identity = subvolume_identity(p->path);
    int rc = copy_make(&place, p->path, p->copy->memory, 0, &p->copy->index, err);
    c->changed |= !rc && !is_known(p->copy);
    return rc;
}

/* A conversion removes the directory once another has taken its place. */
static int check_identity(struct copying *c, struct part *p, struct err *err)
{
    (void)c;
    return subvolume_has_identity(p->path, p->identity)
               ? 0
               : err_set(err, ERR_CONFLICT, "the volume was replaced meanwhile");
}

/* ---- freezing ---- */

/* A pod may be there several times. *limit_us: the longest freeze that a directory allows. */
static int find_pods(struct copying *c, json_t *pods, int64_t *limit_us, struct err *err)
{
    each_part(p, c)
    {
        json_auto_t *own = NULL;
        struct local_keeping keeping = {0};
        if ((p->is_directory && local_volume_keeping(p->copy->volume, &keeping, err)) ||
            claim_volume_pods(c->keep->client, p->copy->volume, c->keep->node, &own, err))
            return err->code;
        *limit_us = MAX(*limit_us, keeping.freeze_us);
        if (!c->keep->halting || kept_directory_is_mounted(p->path)) /* a status may still name containers */
            json_array_extend(pods, own);
    }
    return 0;
}

/* It names the directory that has taken longest. */
static int too_slow(struct copying *c, struct err *err)
{
    const struct part *slowest = NULL;
    each_part(p, c)
    {
        if (p->is_directory && (!slowest || p->frozen_us > slowest->frozen_us))
            slowest = p;
    }
    if (!slowest)
        return err->code;
    const json_t *claim = json_at(slowest->copy->volume, "spec", "claimRef");
    return err_set(err, ERR_TIMEOUT,
                   TOO_SLOW ": run `katena volume convert %s/%s`, or raise the PersistentVolume's annotation "
                            "kept.katena.io/freezeAtMost",
                   json_str_or_empty(claim, "namespace"), json_str_or_empty(claim, "name"));
}

static int read_directories_until(struct copying *c, int64_t deadline_us, int64_t still_since_us,
                                  struct err *err)
{
    each_part(p, c)
    {
        struct copy_place hurried = p->copy->place;
        int64_t began_us = clock_mono_us();
        hurried.deadline_us = deadline_us;
        int rc = p->is_directory
                     ? copy_make(&hurried, p->path, p->copy->memory, still_since_us, &p->copy->index, err)
                     : 0;
        p->frozen_us = clock_mono_us() - began_us;
        if (rc) {
            c->at_hand = p;
            return rc;
        }
    }
    return 0;
}

static bool is_mounted(struct copying *c)
{
    bool mounted = false;
    each_part(p, c) mounted = mounted || kept_directory_is_mounted(p->path);
    return mounted;
}

/* A container that has just started is not frozen; but what it writes to a directory is noticed. If the first
 * pass was too slow for a freeze, a second one shows whether the files that are being written are too. */
static int freeze(struct copying *c, struct err *err)
{
    json_auto_t *pods = json_array();
    json_t *held = NULL;
    int64_t limit_us = 0;
    int rc = find_pods(c, pods, &limit_us, err);
    if (!rc && c->directories && c->read_us + clock_mono_us() - c->turn_us > limit_us &&
        json_array_size(pods) && is_mounted(c))
        rc = read_directories_until(c, clock_mono_us() + limit_us, 0, err);
    if (!rc && c->directories) /* they have taken time */
        rc = for_each(c, false, flush, err);
    rc = rc ?: for_each(c, false, prepare_snapshot, err);
    int64_t began_us = clock_mono_us();
    rc = rc ?: (c->directories ? pod_freeze_without_leases : pod_freeze)(c->keep->data_dir, pods, &held, err);
    int64_t still_since_us = clock_wall_us();
    rc = rc ?: for_each(c, false, take_snapshot, err);
    rc =
        rc ?: read_directories_until(c, json_array_size(held) ? began_us + limit_us : 0, still_since_us, err);
    pod_thaw(c->keep->data_dir, held);
    return rc == ERR_TIMEOUT ? too_slow(c, err) : rc;
}

static int copy_all(struct copying *c, struct err *err)
{
    each_part(p, c)
    {
        c->at_hand = p;
        if (unrestored_check(p->path, err) || size_limit_open(p->copy->volume, err))
            return err->code;
        p->is_directory = !volume_can_snapshot(p->path);
        c->directories += p->is_directory;
    }
    if (for_each(c, false, flush, err))
        return err->code;
    if (c->directories)
        begin_turn(c);
    int rc = for_each(c, true, read_directory, err);
    if (!rc && c->changed)
        rc = freeze(c, err);
    if (c->directories)
        end_turn(c);
    rc = rc ?: for_each(c, true, check_identity, err);
    return rc || !c->changed ? rc : for_each(c, false, read_snapshot, err);
}

/* The chunks of the volume at which it has failed are not trusted, unless that was only too slow. */
static void note_failure(const struct copying *c, struct err *err)
{
    if (!c->at_hand || replication_was_too_slow(err->message))
        return;
    const struct volume_copy *copy = c->at_hand->copy;
    copy_forget(copy->memory);
    if (c->end - c->parts > 1)
        err_wrap(err, "claim %s", json_str_or_empty(copy->volume, "spec", "claimRef", "name"));
}

int replication_copy(struct replication *k, struct volume_copy *copies, size_t count, struct err *err)
{
    struct copying c = {.keep = k};
    struct err why;
    assert(count <= KEPT_GROUP_MAX);
    for (c.end = c.parts; c.end < c.parts + count; copies++)
        *c.end++ = (struct part){copies, .path = local_volume_path(copies->volume)};
    int rc = copy_all(&c, err);
    if (rc)
        note_failure(&c, err);
    each_part(p, &c)
    {
        volume_snapshot_delete(&p->snapshot);
        free(p->identity);
        if (copy_blob_count(&p->copy->memory->blobs) && copy_commit(&p->copy->place, p->copy->memory, &why)) {
            copy_forget(p->copy->memory);
            rc = (*err = why).code;
        }
    }
    return rc;
}

int replication_copy_unfrozen(struct replication *k, const struct copy_place *at, const json_t *volume,
                              struct copy_memory *memory, struct blob *index, struct err *err)
{
    struct copying c = {.keep = k};
    const struct copy_place place = yielding(&c, *at);
    begin_turn(&c);
    int rc =
        size_limit_open(volume, err) ?: copy_make(&place, local_volume_path(volume), memory, 0, index, err);
    end_turn(&c);
    return rc ?: copy_commit(at, memory, err);
}
