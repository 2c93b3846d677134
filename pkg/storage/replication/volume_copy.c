/*
 * Copies a volume of this node as it is at one moment. The pods of a copy-on-write volume are frozen for a
 * snapshot, which is read afterwards. Those of a plain directory are frozen while the files that they write
 * to are read.
 *
 * One volume is read at a time, so that a frozen pod has the disk to itself. Long copies take turns.
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cgroup/pod_freeze.h"
#include "object/storage_source.h"
#include "volume/claim_volume.h"
#include "volume/cow/subvolume.h"
#include "volume/local/size_limit.h"
#include "volume/local/unrestored.h"

#define TURN_US (2 * REPLICATION_SECOND)
#define TOO_SLOW SOURCE_TOO_SLOW /* stored in ClaimSnapshots */

struct copying {
    struct replication *keep;
    struct copy_place place;
    const json_t *volume;
    const char *path;
    struct copy_memory *memory;
    struct blob *index;
    int64_t turn_us; /* when its turn began */
    int64_t read_us; /* the length of its earlier turns */
};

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

/* ---- freezing ---- */

static int find_pods(const struct copying *c, json_t **pods, struct err *err)
{
    int rc = claim_volume_pods(c->keep->client, c->volume, c->keep->node, pods, err);
    if (c->keep->halting && !kept_directory_is_mounted(c->path))
        json_array_clear(*pods); /* their status may still name the containers */
    return rc;
}

static int copy_from_snapshot(struct copying *c, struct err *err)
{
    struct volume_snapshot snapshot = {0};
    struct volume_version version;
    json_auto_t *pods = NULL;
    json_t *held = NULL;
    if (volume_flush(c->path, c->place.stopping, &version, err))
        return err->code;
    if (copy_is_current(c->memory, &version, c->index))
        return 0;
    int rc = volume_snapshot_prepare(&snapshot, c->path, c->place.shelf, err) ?: find_pods(c, &pods, err);
    rc = rc ?: pod_freeze(c->keep->data_dir, pods, &held, err) ?: volume_snapshot_take(&snapshot, err);
    pod_thaw(c->keep->data_dir, held);
    rc = rc ?: volume_snapshot_open(&snapshot, err);
    if (!rc) {
        begin_turn(c);
        rc = copy_make_of_snapshot(&c->place, &snapshot, c->memory, c->index, err);
        end_turn(c);
    }
    volume_snapshot_delete(&snapshot);
    return rc;
}

static int too_slow(const json_t *volume, struct err *err)
{
    const json_t *claim = json_at(volume, "spec", "claimRef");
    return err_set(err, ERR_TIMEOUT,
                   TOO_SLOW ": run `katena volume convert %s/%s`, or raise the PersistentVolume's annotation "
                            "kept.katena.io/freezeAtMost",
                   json_str_or_empty(claim, "namespace"), json_str_or_empty(claim, "name"));
}

/* A container that has just started is not frozen; but what it writes is noticed. If the first pass was too
 * slow for a freeze, a second one shows whether the files that are being written are too. */
static int copy_frozen(struct copying *c, struct err *err)
{
    json_auto_t *pods = NULL;
    json_t *held = NULL;
    struct local_keeping keeping;
    struct copy_place hurried = c->place;
    int64_t began_us = clock_mono_us();
    hurried.yield = NULL;
    if (local_volume_keeping(c->volume, &keeping, err) || find_pods(c, &pods, err))
        return err->code;
    hurried.deadline_us = began_us + keeping.freeze_us;
    bool was_slow = c->read_us + began_us - c->turn_us > keeping.freeze_us;
    int rc = was_slow && json_array_size(pods) && kept_directory_is_mounted(c->path)
                 ? copy_make(&hurried, c->path, c->memory, 0, c->index, err)
                 : 0;
    began_us = clock_mono_us();
    rc = rc ?: pod_freeze(c->keep->data_dir, pods, &held, err);
    hurried.deadline_us = json_array_size(held) ? began_us + keeping.freeze_us : 0;
    rc = rc ?: copy_make(&hurried, c->path, c->memory, clock_wall_us(), c->index, err);
    pod_thaw(c->keep->data_dir, held);
    return rc == ERR_TIMEOUT ? too_slow(c->volume, err) : rc;
}

/* A conversion removes the directory once another has taken its place. */
static int copy_directory(struct copying *c, const json_t *known, struct err *err)
{
    mem_auto char *identity = subvolume_identity(c->path);
    begin_turn(c);
    int rc = copy_make(&c->place, c->path, c->memory, 0, c->index, err);
    mem_auto char *id = rc ? NULL : copy_id(c->index);
    if (!rc && !kept_lists(known, id))
        rc = copy_frozen(c, err);
    end_turn(c);
    return rc || subvolume_has_identity(c->path, identity)
               ? rc
               : err_set(err, ERR_CONFLICT, "the volume was replaced meanwhile");
}

int replication_copy_unfrozen(struct replication *k, const struct copy_place *at, const json_t *volume,
                              struct copy_memory *memory, struct blob *index, struct err *err)
{
    struct copying c = {.keep = k, .place = *at};
    c.place.yield = yield_turn;
    c.place.yield_arg = &c;
    begin_turn(&c);
    int rc =
        size_limit_open(volume, err) ?: copy_make(&c.place, local_volume_path(volume), memory, 0, index, err);
    end_turn(&c);
    return rc ?: copy_commit(at, memory, err);
}

int replication_copy(struct replication *k, const struct copy_place *at, const json_t *volume,
                     struct copy_memory *memory, const json_t *known, struct blob *index, struct err *err)
{
    struct copying c = {k, *at, volume, local_volume_path(volume), memory, index, .read_us = 0};
    c.place.yield = yield_turn;
    c.place.yield_arg = &c;
    int rc =
        unrestored_check(c.path, err) ?: size_limit_open(volume, err)
            ?: (volume_can_snapshot(c.path) ? copy_from_snapshot(&c, err) : copy_directory(&c, known, err));
    if (rc && !replication_was_too_slow(err->message))
        return rc;
    struct err why;
    return copy_commit(at, memory, &why) ? (*err = why).code : rc;
}
