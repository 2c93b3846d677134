/*
 * One round of the primary, for the volumes of a group (kept_group_plan.h): it copies them, has the
 * secondaries fetch the copies, and then records which node has which.
 */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/agent_node.h"
#include "replication/copy_internal.h"
#include "replication/replica_records.h"

#include <assert.h>

#define PATIENCE_S 120
#define FLUSH_PATIENCE_S 10 /* a node that is silent must not use up the time of a shutdown */

struct member {
    struct kept_pass *p;
    json_t *newest_file, *copy;
    json_t *have; /* the nodes that have got the copy */
};

struct round {
    struct member members[KEPT_GROUP_MAX], *end;
    const json_t *group, *keepers;
    const json_t *nodes;
    struct member *failed; /* the last one that could not be sent */
};

#define each_member(m, r) for (struct member *m = (r)->members; m < (r)->end; m++)

/* After a failure nothing on the shelf is trusted, and it may also have filled the disk. */
static void clear_shelf(struct kept_pass *p, const json_t *but)
{
    copy_forget(&p->kept->memory);
    copy_keep_only(&p->place, but);
}

/* ---- copying ---- */

/* What its memory still has spares the next attempt some work. */
static void keep_for_next_attempt(struct kept_pass *p)
{
    json_auto_t *ids = kept_ids(p->view.state);
    const struct buf *blobs = &p->kept->memory.blobs;
    if (copy_blob_count(blobs)) {
        mem_auto char *id = copy_id(copy_blobs(blobs) + copy_blob_count(blobs) - 1);
        json_array_append_new(ids, json_string(id));
    }
    copy_keep_only(&p->place, ids);
}

static int record_copy(struct member *m, const struct blob *index, const char *time, struct err *err)
{
    struct kept_pass *p = m->p;
    mem_auto char *id = copy_id(index);
    json_auto_t *only = json_pack("[s]", id);
    m->copy = json_pack("{ss ss ss sI sI}", "id", id, "time", time, "of", local_volume_path(p->view.volume),
                        "bytes", (json_int_t)p->kept->memory.bytes, "storedBytes",
                        (json_int_t)p->kept->memory.stored_bytes);
    replica_records_remove(p->keep->data_dir, p->place.shelf);
    copy_keep_only(&p->place, only);
    return kept_record_copy(p, m->copy, m->newest_file, err);
}

static int make_copies(struct round *r, struct err *err)
{
    struct volume_copy copies[KEPT_GROUP_MAX];
    size_t count = 0;
    char began[TIMEFMT_MAX]; /* a copy has every write before its time */
    timefmt_seconds(began, clock_wall_us() / REPLICATION_SECOND);
    each_member(m, r)
    {
        struct kept_pass *p = m->p;
        m->newest_file = kept_lineage_newest(local_volume_path(p->view.volume));
        copies[count++] = (struct volume_copy){p->view.volume, p->place, &p->kept->memory,
                                               .known = json_str(kept_newest_copy(&p->view), "id")};
    }
    if (replication_copy(r->members->p->keep, copies, count, err)) {
        each_member(m, r) keep_for_next_attempt(m->p);
        return err->code;
    }
    each_member(m, r)
    {
        if (record_copy(m, &copies[m - r->members].index, began, err))
            return err->code;
    }
    return 0;
}

/* ---- sending ---- */

static bool lacks_replicas(const struct member *m)
{
    return json_array_size(m->have) < m->p->keeping.copies;
}

static bool any_lacks_replicas(struct round *r)
{
    bool lacks = false;
    each_member(m, r) lacks |= lacks_replicas(m);
    return lacks;
}

static bool is_listed(const struct member *m, const char *node)
{
    return json_equal(json_at(m->p->view.state, "on", node, "id"), json_at(m->copy, "id"));
}

static int send_copy(const struct member *m, const char *node, struct err *err)
{
    struct kept_pass *p = m->p;
    json_auto_t *question = json_pack("{ss ss ss sO so*}", "volume", p->kept->name, "holder", p->keep->node,
                                      "id", json_str(m->copy, "id"), "state", p->view.state, "note",
                                      kept_note_read(local_volume_path(p->view.volume)));
    if (node_is_agent(json_object_get(p->view.nodes, node)))
        return kept_send_to_agent(p, node, question, err);
    return peer_rpc_ask_json(p->keep->neighbours, node, KEPT_SERVICE, question,
                             p->keep->halting ? FLUSH_PATIENCE_S : PATIENCE_S, NULL, err);
}

/* The node counts for all the volumes that lack replicas, or for none. */
static int send_copies(struct round *r, const char *node, struct err *err)
{
    each_member(m, r)
    {
        if (lacks_replicas(m) && !is_listed(m, node) && send_copy(m, node, err)) {
            r->failed = m;
            return m == r->members
                       ? err_wrap(err, "copy to node %s", node)
                       : err_wrap(err, "copy of the claim %s to node %s",
                                  json_str_or_empty(m->p->view.volume, "spec", "claimRef", "name"), node);
        }
    }
    each_member(m, r)
    {
        if (lacks_replicas(m))
            json_array_append_new(m->have, json_string(node));
    }
    return 0;
}

static int clear_if_damaged(struct round *r, int rc)
{
    if (rc == ERR_CORRUPT)
        clear_shelf(r->failed->p, NULL);
    return rc;
}

/* Sends to the agents or to the servers among the keepers. An error: there are fewer replicas than there
 * could be. */
static int spread(struct round *r, bool agents, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; i < json_array_size(r->keepers) && any_lacks_replicas(r); i++) {
        const char *node = json_string_value(json_array_get(r->keepers, i));
        if (node_is_agent(json_object_get(r->nodes, node)) == agents)
            rc = send_copies(r, node, err) ?: rc;
    }
    return any_lacks_replicas(r) ? clear_if_damaged(r, rc) : 0;
}

/* ---- publishing ---- */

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

/* Returns whether that has changed its state. */
static bool note_copies(struct member *m)
{
    struct kept_pass *p = m->p;
    follow_harmless_changes(p);
    json_auto_t *before = json_deep_copy(p->view.state);
    kept_note_copies(&p->view, m->have, m->copy, p->keeping.copies);
    if (!p->last)
        json_object_del(p->view.state, "last");
    else if (json_array_size(m->have))
        json_set_str(p->view.state, "last", json_str(m->copy, "id"));
    return !json_equal(before, p->view.state);
}

/* The entry of a volume that has yet to follow in a failover stays. */
static void note_round(const struct round *r, struct kept_pass *const *changed, size_t count)
{
    json_t *state = changed[0]->view.state, *round = json_object_ensure(state, "round"), *entry;
    const char *name;
    void *next;
    json_object_foreach_safe(round, next, name, entry)
    {
        if (!json_object_get(r->group, name))
            json_object_del(round, name);
    }
    for (size_t i = 1; i < count; i++)
        json_object_set_new(round, changed[i]->kept->name,
                            json_pack("{ss so}", "node", changed[i]->keep->node, "on",
                                      json_deep_copy(json_at(changed[i]->view.state, "on"))));
    if (!json_object_size(round))
        json_object_del(state, "round");
}

static int publish(struct round *r, struct err *err)
{
    struct kept_pass *changed[KEPT_GROUP_MAX];
    size_t count = 0;
    int rc = 0;
    each_member(m, r)
    {
        if (note_copies(m))
            changed[count++] = m->p;
    }
    if (count)
        note_round(r, changed, count);
    for (size_t i = 0; !rc && i < count; i++)
        rc = kept_write(changed[i], err);
    return rc;
}

static size_t count_replicas(struct round *r)
{
    size_t count = 0;
    each_member(m, r) count += json_array_size(m->have);
    return count;
}

/* The servers' copies are published first, so that neither a failover nor a drain waits for an agent. */
static int distribute(struct round *r, struct err *err)
{
    struct err why;
    int rc = spread(r, false, err);
    size_t on_servers = count_replicas(r);
    if (publish(r, &why))
        return (*err = why).code;
    if (rc == ERR_CORRUPT || (r->members->p->last && on_servers))
        return rc;
    rc = spread(r, true, err) ?: rc;
    if (count_replicas(r) > on_servers && publish(r, &why))
        return (*err = why).code;
    return any_lacks_replicas(r) ? rc : 0;
}

static bool is_on_another_node(struct round *r)
{
    for (size_t i = 0; i < json_array_size(r->keepers); i++) {
        bool has_all = true;
        each_member(m, r) has_all &= is_listed(m, json_string_value(json_array_get(r->keepers, i)));
        if (has_all)
            return true;
    }
    return false;
}

/* The power may go at any moment, so the first node that has the copies is published before the next is
 * asked. */
static int secure_first(struct round *r, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; i < json_array_size(r->keepers) && !is_on_another_node(r); i++) {
        rc = clear_if_damaged(r, send_copies(r, json_string_value(json_array_get(r->keepers, i)), err));
        if (rc == ERR_CORRUPT || (!rc && publish(r, err)))
            return err->code;
    }
    each_member(m, r)
    {
        json_array_clear(m->have);
        if (!rc && m->p->flush)
            kept_flush_secured(m->p);
    }
    return rc;
}

int kept_round(const struct kept_group *g, const json_t *keepers, struct err *err)
{
    assert(g->count);
    struct round r = {.group = g->volumes, .keepers = keepers, .nodes = g->members[0]->view.nodes};
    for (size_t i = 0; i < g->count; i++)
        r.members[i] = (struct member){g->members[i], .have = json_array()};
    r.end = r.members + g->count;
    int rc = make_copies(&r, err);
    if (!rc && g->members[0]->flush)
        rc = secure_first(&r, err);
    rc = rc ?: distribute(&r, err);
    each_member(m, &r)
    {
        json_decref(m->newest_file);
        json_decref(m->copy);
        json_decref(m->have);
    }
    return rc;
}
