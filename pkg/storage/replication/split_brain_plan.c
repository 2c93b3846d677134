/* See split_brain_plan.h. */
#include "replication/split_brain_plan.h"

#include "codec/json.h"
#include "replication/outage_plan.h"
#include "volume/local/local_volume_plan.h"

#include <string.h>

#define DISPLACED_MAX 32 /* a node withdraws its entries, unless it never returns */

/* Of the copy that it was restored from; -1 for a directory that the volume began with. */
static int64_t generation(const json_t *replica)
{
    return json_int_or(-1, replica, "note", "origin", "number");
}

bool split_brain_descends(const json_t *replica, const json_t *base)
{
    const json_t *note = json_at(replica, "note"), *origin = json_at(base, "note", "origin");
    const char *path = json_str_or_empty(replica, "path");
    if (json_bool_at(note, "lineage", "reverted"))
        return false;
    if (!strcmp(json_str_or_empty(origin, "of"), path))
        return kept_lineage_has(note, path, origin);
    return generation(replica) >= generation(base) ||
           json_equal(json_at(note, "base"), json_at(origin, "id"));
}

/* NULL: no more than *most replicas descend from any of the bases. */
static const json_t *best_base(const json_t *bases, const json_t *replicas, const json_t *holder,
                               size_t *most)
{
    const json_t *best = NULL, *base, *replica;
    size_t i, k;
    json_array_foreach(bases, i, base)
    {
        size_t count = 0;
        if (!json_bool_at(base, "baseline") || generation(base) < 0 || !split_brain_descends(holder, base))
            continue;
        json_array_foreach(replicas, k, replica) count += split_brain_descends(replica, base);
        if (count > *most || (best && count == *most && generation(base) > generation(best))) {
            best = base;
            *most = count;
        }
    }
    return best;
}

const json_t *split_brain_base(const json_t *replicas, const json_t *baselines, const json_t *holder)
{
    size_t most = 1;
    const json_t *best = best_base(replicas, replicas, holder, &most);
    return best_base(baselines, replicas, holder, &most) ?: best;
}

/* When the volume last failed over to it; 0: never. Releases before 0.11.0 record only the restore. */
static int64_t takeover_us(const json_t *replica)
{
    return json_int_or(json_int_or(0, replica, "note", "origin", "restored"), replica, "note", "takeover");
}

static bool has_missed(const json_t *replica, int64_t failover_us)
{
    return failover_us > takeover_us(replica) && outage_covers(json_at(replica, "note"), failover_us);
}

/* The successor may come from a second failover; the base then has the time of the first. Displacing a
 * replica that is unused and unchanged loses nothing, and brings back the writes that were not copied. */
static bool supersedes(const json_t *successor, const json_t *replica, const json_t *base)
{
    bool served = json_bool_at(successor, "running") || json_int_or(0, successor, "changed") ||
                  json_int_or(0, successor, "beside");
    return served && takeover_us(successor) > takeover_us(replica) &&
           (has_missed(replica, takeover_us(successor)) || has_missed(replica, takeover_us(base)));
}

void split_brain_mark_superseded(json_t *replicas, const json_t *base)
{
    json_t *replica, *other;
    size_t i, k;
    json_array_foreach(replicas, i, replica)
    {
        bool superseded = false;
        json_array_foreach(replicas, k, other) superseded |= supersedes(other, replica, base);
        json_object_set_new(replica, "superseded", json_boolean(superseded));
    }
}

/* The replica that stays unless another beats it. A merge may have pointed the volume back to a superseded
 * one. */
static const json_t *incumbent(const json_t *replicas, const json_t *holder)
{
    const json_t *latest = holder, *replica;
    size_t i;
    json_array_foreach(replicas, i, replica)
    {
        if (takeover_us(replica) > takeover_us(latest))
            latest = replica;
    }
    return json_bool_at(holder, "superseded") ? latest : holder;
}

static int64_t score(const json_t *replica)
{
    return json_at(replica, "changed")
               ? json_int_or(0, replica, "changed") + json_int_or(0, replica, "beside")
               : -1;
}

static bool beats(const json_t *a, const json_t *b, const char *node)
{
    int64_t changed = score(a), other = score(b);
    bool there = node && changed >= 0 && !strcmp(json_str_or_empty(a, "node"), node);
    if (there != (node && !strcmp(json_str_or_empty(b, "node"), node)))
        return there;
    if (changed != other)
        return changed > other;
    if (!changed && json_bool_at(a, "running") != json_bool_at(b, "running"))
        return json_bool_at(a, "running");
    if (generation(a) != generation(b))
        return generation(a) < generation(b);
    return json_int_or(0, a, "note", "origin", "restored") < json_int_or(0, b, "note", "origin", "restored");
}

const json_t *split_brain_winner(const json_t *replicas, const json_t *holder, const char *node)
{
    const json_t *best = incumbent(replicas, holder), *replica;
    size_t i;
    json_array_foreach(replicas, i, replica)
    {
        if (json_at(best, "changed") && !json_bool_at(replica, "superseded") && beats(replica, best, node))
            best = replica;
    }
    return best;
}

/* The copies are of the loser's data, and all that a failover has until the winner has made its own. Without
 * a common copy they are dropped, because kept_is_spare would remove the loser's directory for being equal to
 * one. */
static void change_holder(struct kept_view *v, const json_t *winner, const json_t *base)
{
    json_t *on = json_at(base, "note", "origin", "id") ? json_copy(json_at(v->state, "on")) : json_object();
    json_object_del(on, json_str_or_empty(winner, "node"));
    kept_set_copies(v, on);
    json_object_del(v->state, "from");
    json_object_del(v->state, "last");
    json_object_del(json_object_get(v->state, "stale"), "path");
    local_volume_place(v->volume, json_str_or_empty(winner, "node"), json_str_or_empty(winner, "path"));
}

void split_brain_record(struct kept_view *v, const json_t *replicas, const json_t *winner, const json_t *base)
{
    json_t *displaced = json_object_ensure(v->state, "displaced"), *replica;
    size_t i;
    if (winner && strcmp(json_str_or_empty(winner, "path"), local_volume_path(v->volume)) != 0)
        change_holder(v, winner, base);
    json_array_foreach(replicas, i, replica)
    {
        if (replica == winner)
            continue;
        json_object_set_new(displaced, json_str_or_empty(replica, "path"),
                            json_pack("{sO sO* sO* sO*}", "node", json_at(replica, "node"), "changedBytes",
                                      json_at(replica, "changed"), "volumeChangedBytes",
                                      json_at(winner, "changed"), "common",
                                      json_at(base, "note", "origin", "id")));
    }
    while (json_object_size(displaced) > DISPLACED_MAX)
        json_object_del(displaced, json_object_iter_key(json_object_iter(displaced)));
}
