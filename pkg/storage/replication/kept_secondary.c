/* A secondary of a replicated volume: a node that stores a copy of another node's volume. */
#include "replication/replication_internal.h"

#include "base/mem.h"
#include "client/merge_gate.h"
#include "replication/replica_records.h"

#define SPARE_US (3600 * REPLICATION_SECOND) /* longer than a volume is away while histories are merged */
#define BUSY_MS 100
#define BUSY_LOOKS 300

int kept_take_copy(const struct copy_place *at, const json_t *question, json_t *old, struct sink answer,
                   struct err *err)
{
    const char *holder = json_str_or_empty(question, "holder"), *id = json_str(question, "id");
    struct blob index;
    if (!copy_named(&index, id))
        return err_set(err, ERR_BAD_REQUEST, "the request does not describe a volume copy");
    json_auto_t *all = json_pack("[s]", id);
    json_array_extend(all, old);
    int rc = blob_fetch_for(at->blobs, holder, at->shelf, &index, 1, &answer, err);
    if (!rc) {
        copy_keep_only(at, all);
        rc = copy_fetch(at, holder, &index, &answer, err);
    }
    if (rc == ERR_TOO_LARGE)
        copy_keep_only(at, old);
    return rc;
}

/* What either node believes to be here stays until the volume says otherwise. */
static int take_copy(struct replication *k, const struct copy_place *at, const json_t *question,
                     const json_t *state, struct sink answer, struct err *err)
{
    if (k->role == REPLICATION_AGENT)
        return replica_records_take_copy(k->data_dir, at, question, answer, err);
    json_auto_t *old = json_pack("[s* s*]", json_str(state, "on", k->node, "id"),
                                 json_str(question, "state", "on", k->node, "id"));
    return kept_take_copy(at, question, old, answer, err);
}

/* A node that comes back may believe for a moment that the volume is still its own. */
static int read_volume(struct replication *k, const json_t *question, json_t **volume, struct err *err)
{
    int rc = client_get(k->client, &keep_volumes, NULL, json_str_or_empty(question, "volume"), volume, err);
    if (rc ||
        (storage_is_kept(*volume) && local_volume_is_here(*volume, json_str_or_empty(question, "holder"))))
        return rc;
    return err_set(err, ERR_CONFLICT, "according to that node, the volume is on node %s",
                   local_volume_node(*volume));
}

/* After a partition two holders may ask each other, each with its own shelf taken. */
static int await_shelf(struct replication *k, const char *shelf, const json_t *question, struct sink answer,
                       struct err *err)
{
    for (int looks = 0; !replication_take_shelf(k, shelf); looks++) {
        json_auto_t *volume = NULL;
        if (read_volume(k, question, &volume, err))
            return err->code;
        if (looks == BUSY_LOOKS || peer_rpc_linger(answer, BUSY_MS, NULL))
            return err_set(err, ERR_TOO_MANY, "it is busy with the volume");
    }
    return 0;
}

int kept_serve(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct replication *k = arg;
    mem_auto char *shelf = mem_printf(KEPT_SHELF "%s", json_str_or_empty(question, "volume"));
    json_auto_t *volume = NULL;
    if (await_shelf(k, shelf, question, answer, err))
        return err->code;
    int rc = read_volume(k, question, &volume, err);
    json_auto_t *state = kept_state(volume);
    const json_t *note = json_at(question, "note"); /* its sender may not have caught up with the chain */
    if (!rc && note && kept_lineage_is_stale(note, local_volume_path(volume), state))
        rc = err_set(err, ERR_CONFLICT, "that node knows of a copy that is newer than the directory");
    rc =
        rc
            ?: take_copy(k, &(struct copy_place){.blobs = k->blobs, .shelf = shelf, .stopping = &k->stopping},
                         question, state, answer, err);
    if (!rc && k->role != REPLICATION_AGENT) /* it is not asked in a comparison */
        split_brain_keep_baseline(k, volume, json_at(note, "origin"), answer);
    replication_leave_shelf(k, shelf);
    return rc;
}

void kept_drop_copies(struct kept_pass *p)
{
    split_brain_drop_baselines(p->keep, p->kept->name);
    replica_records_remove(p->keep->data_dir, p->place.shelf);
    copy_keep_only(&p->place, NULL);
}

/* After damage, a new disk or a merge, the volume may count on a copy that is not here. While its holder is
 * lost, what is left of it may still be made whole by another. */
static int check_copy(struct kept_pass *p, const char *id, struct err *err)
{
    struct blob index = {0};
    if (atomic_exchange(&p->kept->suspect, false))
        p->kept->checked = index;
    if (copy_named(&index, id) &&
        (!strcmp(index.digest, p->kept->checked.digest) ? blob_has(p->place.blobs, p->place.shelf, &index)
                                                        : copy_is_whole(&p->place, &index))) {
        p->kept->checked = index;
        return 0;
    }
    if (!json_object_get(p->view.live, local_volume_node(p->view.volume)))
        return 0;
    json_t *others = json_copy(json_object_get(p->view.state, "on"));
    json_object_del(others, p->keep->node);
    kept_set_copies(&p->view, others);
    return kept_write(p, err);
}

/* An agent may have changed to a server that lacks recent changes. */
static void drop_when_certain(struct kept_pass *p)
{
    if (p->keep->role != REPLICATION_AGENT ||
        (p->view.partition.majority && merge_gate_is_open(p->keep->watcher, GATE_DESTROY, GATE_ALL)))
        kept_drop_copies(p);
    else if (p->view.partition.majority)
        kept_waited(p, &(int64_t){0}, REPLICATION_SECOND);
}

/* Without the permission, an agent keeps a copy only while the volume may need it. */
static bool must_delete(const struct kept_pass *p)
{
    const char *holder = local_volume_node(p->view.volume);
    return kept_is_barred(&p->view, p->keep->node) && json_object_get(p->view.live, holder) &&
           strcmp(holder, p->keep->node) != 0;
}

int kept_mind_copy(struct kept_pass *p, struct err *err)
{
    const json_t *on = json_object_get(p->view.state, "on");
    const char *id = json_str(on, p->keep->node, "id");
    json_auto_t *here = blob_shelves(p->keep->blobs, p->place.shelf);
    bool enough = !p->view.volume || json_object_size(on) >= p->keeping.copies;
    if (id || !json_array_size(here) || !(enough || must_delete(p)))
        p->kept->spare_since_us = 0;
    else if (must_delete(p) || kept_waited(p, &p->kept->spare_since_us, SPARE_US))
        drop_when_certain(p);
    return id ? check_copy(p, id, err) : 0;
}
