/* The primary of a replicated volume: it keeps the volume's state current, and decides when a round of
 * copying (kept_round.c) is due. */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/printable.h"
#include "base/worker.h"
#include "helpers/partition/eviction.h"
#include "replication/kept_placement_plan.h"

#include <sys/param.h>

#define PLACEMENT_MAX 16384
#define RETRY_MIN_US REPLICATION_SECOND
#define REPAIR_US (10 * REPLICATION_SECOND) /* from the last copy, when a replica is missing */
#define BUSY_US (REPLICATION_SECOND / 5)    /* another volume of the group was */
#define LOOK_US REPLICATION_SECOND          /* whether the kubelet has cleared away a pod that is gone */

static int note_held(struct kept_pass *p, struct err *err)
{
    const char *path = local_volume_path(p->view.volume);
    json_auto_t *before = kept_note_read(path);
    json_auto_t *note = kept_note(p->view.volume, json_str(before, "base"), true);
    static const char *const lasting[] = {"origin", "lineage", "takeover", "service"};
    for (size_t i = 0; i < sizeof(lasting) / sizeof(*lasting); i++)
        if (json_at(before, lasting[i]))
            json_object_set(note, lasting[i], json_object_get(before, lasting[i]));
    return json_equal(note, before) ? 0 : kept_note_write(path, note, err);
}

static int remember_placement(struct kept_pass *p, struct err *err)
{
    struct kept_view *v = &p->view;
    json_auto_t *usual = kept_placement_default();
    if (json_equal(v->placement, json_at(v->state, "placement") ?: usual) ||
        json_dumpb(v->placement, NULL, 0, JSON_COMPACT) > PLACEMENT_MAX)
        return 0;
    json_object_set(v->state, "placement", v->placement);
    return kept_write(p, err);
}

/* This comes before any new copy, which would make the secondaries drop those of an incomplete round. */
static int follow_group(struct kept_pass *p, struct err *err)
{
    struct kept_view *v = &p->view;
    json_auto_t *group = json_object(), *before = json_deep_copy(v->state);
    if (kept_find_group(p, group, err))
        return err->code;
    kept_complete_round(v, group);
    if (json_array_size(v->siblings))
        json_object_set(v->state, "siblings", v->siblings);
    else
        json_object_del(v->state, "siblings");
    return json_equal(before, v->state) ? 0 : kept_write(p, err);
}

/* Nobody else ends them, and a StatefulSet makes no other pod before. */
int kept_end_lost_pods(struct kept_pass *p, struct err *err)
{
    int rc = 0;
    size_t i;
    json_t *pod;
    json_array_foreach(p->view.pods, i, pod)
    {
        if (!rc && kept_pod_is_stranded(&p->view, pod))
            rc = eviction_remove(p->keep->client, pod, err);
    }
    return rc;
}

/* ---- rounds ---- */

/* Whether a node that should have the newest copy has not. */
static bool is_short(const struct kept_pass *p, const json_t *keepers)
{
    json_auto_t *ids = kept_ids(p->view.state);
    for (size_t i = 0; i < json_array_size(keepers) && i < p->keeping.copies; i++) {
        const char *id = json_str(p->view.state, "on", json_string_value(json_array_get(keepers, i)), "id");
        if (!id || strcmp(id, json_or_empty_(json_array_get(ids, 0))) != 0)
            return true;
    }
    return false;
}

/* A volume that nobody uses is copied once more, and then left alone. */
static bool needs_checks(const struct kept_pass *p, const json_t *keepers)
{
    return json_array_size(keepers) && (!p->kept->at_rest || is_short(p, keepers));
}

/* The copy on an unreachable node still counts, so that a reboot does not cause a full transfer. */
static bool can_add_replica(const struct kept_pass *p, const json_t *keepers)
{
    json_t *on = json_at(p->view.state, "on"), *copy;
    const char *node;
    size_t replicas = 0;
    json_object_foreach(on, node, copy)
    {
        if (kept_copy_is_displaced(p->view.volume, p->view.state, copy))
            return true;
        replicas += json_object_get(p->view.nodes, node) != NULL;
    }
    for (size_t i = 0; i < json_array_size(keepers) && replicas < p->keeping.copies; i++)
        if (!json_object_get(on, json_string_value(json_array_get(keepers, i))))
            return true;
    return false;
}

static bool is_due(struct kept_pass *p, const json_t *keepers, bool unused, bool last)
{
    struct kept *kept = p->kept;
    if ((last || unused) && replication_was_too_slow(kept->problem)) /* no pod is left to stand still */
        return true;
    if (kept->copy_retry_us)
        return kept_waited(p, &kept->copied_us, kept->copy_retry_us);
    if (!kept->copied_us || (last && !json_object_get(p->view.state, "last")))
        return true;
    if (unused && !kept->at_rest) /* its last pod has stopped */
        return true;
    if (json_object_size(json_at(p->view.state, "on")) < kept->copies_listed ||
        (!last && can_add_replica(p, keepers))) /* a final copy need not go to agents */
        return kept_waited(p, &kept->copied_us, MIN(p->keeping.every_us, REPAIR_US));
    return needs_checks(p, keepers) && kept_waited(p, &kept->copied_us, p->keeping.every_us);
}

static void note_result(struct kept_pass *p, int rc, const struct err *err)
{
    struct kept *kept = p->kept;
    if (p->flush)
        kept_flush_end(p, rc ? err->message : NULL, true);
    kept->copies_listed = json_object_size(json_at(p->view.state, "on"));
    kept->at_rest = !rc && !p->used;
    kept->copied_us = clock_mono_us();
    kept->copy_retry_us = rc ? worker_backoff(kept->copy_retry_us, RETRY_MIN_US, p->keeping.every_us) : 0;
    if (rc && replication_was_too_slow(err->message))
        kept->copy_retry_us = p->keeping.every_us;
    bool lasts = kept->copy_retry_us > 2 * RETRY_MIN_US || kept->copy_retry_us == p->keeping.every_us;
    snprintf(kept->problem, sizeof(kept->problem), "%.500s", lasts && !p->keep->stopping ? err->message : "");
    make_printable(kept->problem);
    if (*kept->problem)
        kept_tell(p, EVENT_WARNING, "VolumeNotKept", kept->problem);
    p->due_us = kept->copied_us; /* with a new view: this may have taken long */
}

/* False: it is due, and has to wait for another volume of the group. The failure of a volume that has no copy
 * at all is only its own, since the others go on without it. */
static bool copy_when_due(struct kept_pass *p, const json_t *keepers)
{
    struct kept_group group;
    struct err err = {0};
    bool unused = !p->used && !json_array_size(p->view.pods);
    bool has_copy = json_object_size(json_at(p->view.state, "on"));
    p->kept->at_rest &= unused;
    if (p->flush && !json_array_size(keepers))
        kept_flush_end(p, "no other node that can store a copy is reachable", false);
    if (!json_array_size(keepers) || (!p->flush && !is_due(p, keepers, unused, p->last)))
        return true;
    int rc = kept_group_take(&group, p, &err) ?: kept_round(&group, keepers, &err);
    if (group.is_busy)
        kept_waited(p, &(int64_t){0}, BUSY_US);
    for (size_t i = 0; !group.is_busy && i < (rc && !has_copy ? 1 : group.count); i++)
        note_result(group.members[i], rc, &err);
    kept_group_leave(&group);
    return !group.is_busy;
}

/* A check that has failed does not count. */
static void renew_deadline(const struct kept_pass *p, const json_t *keepers)
{
    const struct kept *kept = p->kept;
    int64_t due_us = kept->copied_us + kept_check_limit_us(p->keeping.every_us);
    if (!needs_checks(p, keepers))
        deadline_set(kept->deadline, DEADLINE_NONE);
    else if (kept->copy_retry_us)
        deadline_tighten(kept->deadline, due_us);
    else
        deadline_set(kept->deadline, due_us);
}

static int replace_stale(struct kept_pass *p, struct err *err)
{
    kept_flush_skip(p); /* the other nodes have newer data */
    int rc = kept_replace_stale(p, err);
    snprintf(p->kept->problem, sizeof(p->kept->problem), "%.500s", rc ? err->message : "");
    make_printable(p->kept->problem);
    kept_show(p, &(struct err){0}); /* the next pass tries again */
    return rc;
}

/* A shared volume serves the pods of all nodes. */
static bool has_pod_here(const struct kept_pass *p)
{
    return storage_is_shared(p->view.volume) ? json_array_size(p->view.pods) > 0
                                             : kept_has_pod_on(p->view.pods, p->keep->node);
}

/* A pod that has run to its end keeps its link to the directory. */
static void find_use(struct kept_pass *p)
{
    const char *path = local_volume_path(p->view.volume);
    p->used =
        claim_volume_used(p->keep->data_dir, path) && (has_pod_here(p) || kept_directory_is_mounted(path));
    p->last = kept_drained(&p->view) && !p->used;
}

int kept_prepare_copy(struct kept_pass *p, struct err *err)
{
    find_use(p);
    return follow_group(p, err) ?: note_held(p, err);
}

int kept_hold(struct kept_pass *p, struct err *err)
{
    if (follow_group(p, err))
        return err->code;
    if (kept_volume_is_stale(p->view.volume))
        return replace_stale(p, err);
    p->kept->stale_since_us = 0;
    if (json_object_del(json_object_get(p->view.state, "stale"), "path") == 0) /* it is stale no longer */
        return kept_write(p, err);
    find_use(p);
    if (p->used && (kept_drained(&p->view) || !json_array_size(p->view.pods)))
        kept_waited(p, &(int64_t){0}, LOOK_US);
    if (json_object_del(json_object_get(p->view.state, "failed"), p->keep->node) == 0 ||
        (!p->last &&
         (json_object_del(p->view.state, "last") == 0 || json_object_del(p->view.state, "failed") == 0)))
        return kept_write(p, err);
    if (kept_reconcile_agents(p, err))
        return err->code;
    int rc = note_held(p, err) ?: kept_record_service(p, p->used, err);
    if (!rc && p->keep->role != REPLICATION_AGENT)
        rc = kept_end_lost_pods(p, err);
    rc = rc ?: remember_placement(p, err) ?: kept_show(p, err);
    json_auto_t *keepers = kept_keepers(&p->view);
    if (copy_when_due(p, keepers))
        renew_deadline(p, keepers);
    return rc;
}
