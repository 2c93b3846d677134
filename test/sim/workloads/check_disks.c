/* Whether acknowledged rows are in a directory that a PersistentVolume leads to. See check.h. */
#include "check.h"

#include "base/file.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>
#include <sys/param.h>

#define COPY_PERIOD_US (310 * SECOND)
#define FAILOVER_US (60 * SECOND) /* from a failover to the start of its container, at most */

static size_t row_count(const struct container *c)
{
    return c->rows.len / sizeof(int64_t);
}

/* How many it has acknowledged up to a time. */
static size_t rows_until(const struct container *c, int64_t until_us)
{
    size_t count = 0;
    for (int64_t at_us; count < row_count(c); count++) {
        memcpy(&at_us, c->rows.data + count * sizeof(at_us), sizeof(at_us));
        if (at_us > until_us)
            break;
    }
    return count;
}

static size_t rows_between(const struct container *c, int64_t from_us, int64_t until_us)
{
    return rows_until(c, until_us) - rows_until(c, from_us);
}

/* How many of its rows a directory has, from the first on. */
static size_t rows_in(const char *dir, const struct container *c)
{
    mem_auto char *path = mem_printf("%s/" ROWS_FILE, dir);
    buf_auto struct buf text = BUF_INIT;
    size_t count = 0;
    file_read(&text, path, NULL);
    for (size_t at = 0; at + ROW_SIZE <= text.len; at += ROW_SIZE) {
        char *rest;
        count += strtol(buf_str(&text) + at, &rest, 10) == c->number && strtoul(rest, NULL, 10) == count;
    }
    return count;
}

/* A deletion covers the rows that its user could know of: not those that another side wrote meanwhile. */
static size_t rows_spared_by(const struct act *deletion, const struct container *c)
{
    const struct episode *e = deletion->episode;
    if (!deletion->at_us)
        return row_count(c);
    bool unknown = e && e->side[c->node->index] != e->side[deletion->node->index] &&
                   rows_between(c, e->fork_us, e->heal_us);
    return unknown ? rows_until(c, e->heal_us) : 0;
}

static const char *live_directory(const struct workload *w)
{
    each_container_of(c, w)
    {
        if (runs_at(c, now_us()))
            return c->volume;
    }
    return NULL;
}

static void check_rows(const struct container *c, const json_t *volumes)
{
    const struct workload *w = c->workload;
    size_t by_workload = rows_spared_by(&w->deleted, c), by_space = rows_spared_by(&w->space->deleted, c);
    size_t due = by_workload < by_space ? by_workload : by_space, found = 0;
    const char *live = live_directory(w);
    const json_t *holder = NULL;
    for (size_t i = 0; due && i < json_array_size(volumes); i++) {
        size_t rows = rows_in(local_volume_path(json_array_get(volumes, i)), c);
        if (rows > found)
            found = rows, holder = json_array_get(volumes, i);
    }
    bool set_aside = !live || rows_in(live, c) < due;
    if (due)
        check(set_aside ? ROWS_RETAINED : ROWS_KEPT, found >= due,
              "%zu of %zu rows of %s on %s are in a volume", found, due, c->pod, c->node->name);
    if (due && found >= due && set_aside && rows_between(c, world.episode->fork_us, world.episode->heal_us))
        check(RETENTION_REPORTED, conflicts_mention(kube_name(holder)) || conflicts_mention(w->name),
              "rows of %s are only in the volume %s, and no Conflict says so", c->pod, kube_name(holder));
}

/* A node records only at intervals that its pods run (kept_outages.c). After a power cut, it cannot know of
 * the last one. */
static bool is_known_to_run_at(const struct container *c, int64_t at_us)
{
    int64_t interval_us = MAX((at_us - world.episode->fork_us) / 32, 5 * SECOND);
    bool ends_unobserved = !c->stop_asked_us && c->ended_us && c->ended_us <= at_us + interval_us;
    return runs_at(c, at_us) && !ends_unobserved;
}

/* The last common copy is at most one period older than the fork. Only a container that has run through the
 * failovers competes. */
static void check_busier_stays(const struct container *c)
{
    const struct episode *e = world.episode;
    size_t own = rows_between(c, e->fork_us, e->heal_us), others = 0;
    bool contested = false, ran_through = true;
    each_container_of(other, c->workload)
    {
        if (other == c || !other->volume || !strcmp(other->volume, c->volume))
            continue;
        contested |= rows_between(other, e->fork_us, e->heal_us) > 0;
        ran_through &= other->started_us < c->started_us || other->started_us > e->heal_us ||
                       is_known_to_run_at(c, other->started_us);
        others += rows_between(other, e->fork_us - COPY_PERIOD_US, e->heal_us + REACTION_US);
    }
    const char *live = live_directory(c->workload);
    if (contested && ran_through && live && own > others)
        check(BUSIER_REPLICA_STAYS, rows_in(live, c) >= rows_until(c, e->heal_us),
              "%s wrote %zu rows on %s and at most %zu elsewhere, but goes on without them", c->pod, own,
              c->node->name, others);
}

/* For a container that a failover has started: no other ran from before that failover until the heal. */
static void check_serving_stays(const struct container *c)
{
    const struct episode *e = world.episode;
    bool replaces = false;
    each_container_of(other, c->workload)
    {
        if (other == c || !other->started_us || other->started_us > e->heal_us)
            continue;
        if (!other->ended_us || other->ended_us > c->started_us - FAILOVER_US)
            return;
        replaces |= other->volume && strcmp(other->volume, c->volume) != 0 && other->ended_us >= e->fork_us;
    }
    const char *live = live_directory(c->workload);
    if (replaces && live && rows_between(c, e->fork_us, e->heal_us))
        check(SERVING_REPLICA_STAYS, rows_in(live, c) >= rows_until(c, e->heal_us),
              "%s has served alone on %s since the failover, but goes on without its rows", c->pod,
              c->node->name);
}

void check_disks(void)
{
    json_auto_t *volumes = user_list(world.nodes, "persistentvolumes", NULL);
    each_container(c)
    {
        if (c->volume)
            check_rows(c, volumes);
        if (c->volume && c->workload->kind == WORKLOAD_KEPT_DATABASE && workload_is_untouched(c->workload)) {
            check_busier_stays(c);
            check_serving_stays(c);
        }
    }
}
