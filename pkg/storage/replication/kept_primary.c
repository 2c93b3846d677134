/*
 * The primary of a replicated volume: it makes a copy, has the secondaries fetch it, and then records which
 * node has which copy.
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/printable.h"
#include "base/timefmt.h"
#include "base/worker.h"
#include "client/agent_node.h"
#include "helpers/partition/eviction.h"
#include "replication/kept_placement_plan.h"
#include "replication/replica_records.h"

#include <sys/param.h>

#define PATIENCE_S 120
#define FLUSH_PATIENCE_S 10 /* a node that is silent must not use up the time of a shutdown */
#define PLACEMENT_MAX 16384
#define RETRY_MIN_US REPLICATION_SECOND
#define REPAIR_US (10 * REPLICATION_SECOND) /* from the last copy, when a replica is missing */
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

/* ---- one round ---- */

static int send_copy(struct kept_pass *p, const char *node, const json_t *question, struct err *err)
{
    if (node_is_agent(json_object_get(p->view.nodes, node)))
        return kept_send_to_agent(p, node, question, err);
    return peer_rpc_ask_json(p->keep->neighbours, node, KEPT_SERVICE, question,
                             p->keep->halting ? FLUSH_PATIENCE_S : PATIENCE_S, NULL, err);
}

/* Sends to the agents or to the servers among the keepers, and adds those who have it to `have`. An error:
 * they are fewer than they could be. */
static int spread(struct kept_pass *p, const json_t *keepers, bool agents, const char *id, json_t *have,
                  struct err *err)
{
    json_auto_t *question =
        json_pack("{ss ss ss sO so*}", "volume", p->kept->name, "holder", p->keep->node, "id", id, "state",
                  p->view.state, "note", kept_note_read(local_volume_path(p->view.volume)));
    int rc = 0;
    for (size_t i = 0; i < json_array_size(keepers) && json_array_size(have) < p->keeping.copies; i++) {
        const char *node = json_string_value(json_array_get(keepers, i));
        if (node_is_agent(json_object_get(p->view.nodes, node)) != agents)
            continue;
        if (!strcmp(json_str_or_empty(p->view.state, "on", node, "id"), id) ||
            !send_copy(p, node, question, err))
            json_array_append_new(have, json_string(node));
        else
            rc = err_wrap(err, "copy to node %s", node);
    }
    return json_array_size(have) < p->keeping.copies ? rc : 0;
}

/* After a failure nothing is believed of what is on the shelf, which may also have filled the disk. */
static void clear_shelf(struct kept_pass *p, const json_t *but)
{
    copy_forget(&p->kept->memory);
    copy_keep_only(&p->place, but);
}

/* A round may take long, and must not fail because of a new annotation or a report of disk space. */
static void follow_harmless_changes(struct kept_pass *p)
{
    struct kept_view *v = &p->view;
    json_auto_t *now = NULL;
    client_get(p->keep->client, &keep_volumes, NULL, p->kept->name, &now, &(struct err){0});
    json_auto_t *state = kept_state(now), *ours = json_copy(v->state), *theirs = json_copy(state);
    json_object_del(ours, "lacking");
    json_object_del(theirs, "lacking");
    if (!storage_is_kept(now) || strcmp(kube_uid(now), kube_uid(v->volume)) != 0 ||
        !json_equal(ours, theirs) || !local_volume_is_here(now, p->keep->node) ||
        strcmp(local_volume_path(now), local_volume_path(v->volume)) != 0)
        return;
    json_decref(v->volume);
    json_decref(v->state);
    v->volume = json_incref(now);
    v->state = json_incref(state);
}

static int publish(struct kept_pass *p, const json_t *have, const json_t *copy, bool last, struct err *err)
{
    follow_harmless_changes(p);
    json_auto_t *before = json_deep_copy(p->view.state);
    kept_note_copies(&p->view, have, copy, p->keeping.copies);
    if (last && json_array_size(have))
        json_set_str(p->view.state, "last", json_str(copy, "id"));
    return json_equal(before, p->view.state) ? 0 : kept_write(p, err);
}

/* The servers' copies are published first, so that neither a failover nor a drain waits for an agent. */
static int distribute(struct kept_pass *p, const json_t *keepers, const json_t *copy, bool last,
                      struct err *err)
{
    json_auto_t *have = json_array();
    int rc = spread(p, keepers, false, json_str(copy, "id"), have, err);
    size_t servers = json_array_size(have);
    if (rc == ERR_CORRUPT)
        clear_shelf(p, NULL);
    if (publish(p, have, copy, last, err))
        return err->code;
    if (rc == ERR_CORRUPT || (last && servers))
        return rc;
    rc = spread(p, keepers, true, json_str(copy, "id"), have, err) ?: rc;
    if (rc == ERR_CORRUPT)
        clear_shelf(p, NULL);
    if (json_array_size(have) > servers && publish(p, have, copy, last, err))
        return err->code;
    return json_array_size(have) < p->keeping.copies ? rc : 0;
}

static bool is_on_another_node(const struct kept_pass *p, const json_t *keepers, const json_t *copy)
{
    for (size_t i = 0; i < json_array_size(keepers); i++)
        if (json_equal(json_at(p->view.state, "on", json_string_value(json_array_get(keepers, i)), "id"),
                       json_at(copy, "id")))
            return true;
    return false;
}

/* The power may go at any moment, so the first node that has the copy is published before the next is asked.
 */
static int secure_first(struct kept_pass *p, const json_t *keepers, const json_t *copy, bool last,
                        struct err *err)
{
    int rc = 0;
    for (size_t i = 0; i < json_array_size(keepers) && !is_on_another_node(p, keepers, copy); i++) {
        json_auto_t *one = json_pack("[O]", json_array_get(keepers, i)), *have = json_array();
        bool agent =
            node_is_agent(json_object_get(p->view.nodes, json_string_value(json_array_get(keepers, i))));
        rc = spread(p, one, agent, json_str(copy, "id"), have, err);
        if (rc == ERR_CORRUPT)
            clear_shelf(p, NULL);
        if (rc == ERR_CORRUPT || (!rc && publish(p, have, copy, last, err)))
            return err->code;
    }
    if (!rc)
        kept_flush_secured(p);
    return rc;
}

static int copy_round(struct kept_pass *p, const json_t *keepers, bool last, struct err *err)
{
    struct kept_view *v = &p->view;
    json_auto_t *known = kept_ids(v->state);
    json_auto_t *newest_file = kept_lineage_newest(local_volume_path(v->volume));
    struct blob index;
    char now[TIMEFMT_MAX];
    int rc = replication_copy(p->keep, &p->place, v->volume, &p->kept->memory, known, &index, err);
    if (rc && replication_was_too_slow(err->message)) {
        mem_auto char *start = copy_id(&index);
        json_array_append_new(known, json_string(start));
        copy_keep_only(&p->place, known);
    } else if (rc) {
        clear_shelf(p, known);
    }
    if (rc)
        return rc;
    timefmt_seconds(now, clock_wall_us() / REPLICATION_SECOND);
    mem_auto char *id = copy_id(&index);
    json_auto_t *copy =
        json_pack("{ss ss ss sI sI}", "id", id, "time", now, "of", local_volume_path(v->volume), "bytes",
                  (json_int_t)p->kept->memory.bytes, "storedBytes", (json_int_t)p->kept->memory.stored_bytes);
    json_auto_t *only = json_pack("[s]", id);
    replica_records_remove(p->keep->data_dir, p->place.shelf);
    copy_keep_only(&p->place, only);
    rc = kept_record_copy(p, copy, newest_file, err);
    if (!rc && p->flush)
        rc = secure_first(p, keepers, copy, last, err);
    return rc ?: distribute(p, keepers, copy, last, err);
}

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

static void copy_when_due(struct kept_pass *p, const json_t *keepers, bool used, bool last)
{
    struct kept *kept = p->kept;
    struct err err = {0};
    bool unused = !used && !json_array_size(p->view.pods);
    kept->at_rest &= unused;
    if (p->flush && !json_array_size(keepers))
        kept_flush_end(p, "no other node that can store a copy is reachable", false);
    if (!json_array_size(keepers) || (!p->flush && !is_due(p, keepers, unused, last)))
        return;
    int rc = copy_round(p, keepers, last, &err);
    if (p->flush)
        kept_flush_end(p, rc ? err.message : NULL, true);
    kept->copies_listed = json_object_size(json_at(p->view.state, "on"));
    kept->at_rest = !rc && !used;
    kept->copied_us = clock_mono_us();
    kept->copy_retry_us = rc ? worker_backoff(kept->copy_retry_us, RETRY_MIN_US, p->keeping.every_us) : 0;
    if (rc && replication_was_too_slow(err.message))
        kept->copy_retry_us = p->keeping.every_us;
    bool lasts = kept->copy_retry_us > 2 * RETRY_MIN_US || kept->copy_retry_us == p->keeping.every_us;
    snprintf(kept->problem, sizeof(kept->problem), "%.500s", lasts && !p->keep->stopping ? err.message : "");
    make_printable(kept->problem);
    if (*kept->problem)
        kept_tell(p, EVENT_WARNING, "VolumeNotKept", kept->problem);
    p->due_us = kept->copied_us; /* with a new view: this may have taken long */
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

/* A pod that has run to its end keeps its link to the directory. */
static bool is_used(const struct kept_pass *p)
{
    const char *path = local_volume_path(p->view.volume);
    return claim_volume_used(p->keep->data_dir, path) &&
           (json_array_size(p->view.pods) || kept_directory_is_mounted(path));
}

int kept_hold(struct kept_pass *p, struct err *err)
{
    if (kept_volume_is_stale(p->view.volume))
        return replace_stale(p, err);
    p->kept->stale_since_us = 0;
    if (json_object_del(json_object_get(p->view.state, "stale"), "path") == 0) /* it is stale no longer */
        return kept_write(p, err);
    bool used = is_used(p);
    bool drained = kept_drained(&p->view), last = drained && !used;
    if (used && (drained || !json_array_size(p->view.pods)))
        kept_waited(p, &(int64_t){0}, LOOK_US);
    if (!last &&
        (json_object_del(p->view.state, "last") == 0 || json_object_del(p->view.state, "failed") == 0))
        return kept_write(p, err);
    if (kept_reconcile_agents(p, err))
        return err->code;
    int rc = note_held(p, err) ?: kept_record_service(p, used, err);
    if (!rc && p->keep->role != REPLICATION_AGENT)
        rc = kept_end_lost_pods(p, err);
    rc = rc ?: remember_placement(p, err) ?: kept_show(p, err);
    json_auto_t *keepers = kept_keepers(&p->view);
    copy_when_due(p, keepers, used, last);
    renew_deadline(p, keepers);
    return rc;
}
