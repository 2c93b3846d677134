/*
 * Split-brain resolution: compares the replicas of a replicated volume after a partition
 * (split_brain_plan.h). A node with a directory that the volume does not point to has all reachable replicas
 * measured while their pods run, and writes the verdict to the PersistentVolume. Nothing else changes before
 * that write, and of two verdicts the chain accepts only one.
 */
#include "replication/replication_internal.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "replication/baseline.h"
#include "client/agent_node.h"
#include "replication/kept_rights_plan.h"
#include "replication/split_brain_plan.h"

#include <unistd.h>

#define PATIENCE_S 30
#define WRITE_TRIES 5

static char *baseline_file(const char *path)
{
    return mem_printf("%s" LOCAL_BASELINE, path);
}

/* Without one the volume fails over all the same, and the holder's replica stays. */
void split_brain_prepare(struct replication *k, const char *path)
{
    mem_auto char *file = baseline_file(path);
    buf_auto struct buf baseline = BUF_INIT;
    json_auto_t *note = kept_note_read(path);
    struct err err;
    if (json_bool_at(note, "held") || access(file, F_OK) == 0)
        return;
    if (baseline_make(path, &(struct progress){.stopping = &k->stopping}, &baseline, &err) ||
        file_replace_durably(file, baseline.data, baseline.len, &err))
        log_warn("storage", "no checksums of %s: %s", path, err.message);
}

/* ---- answering ---- */

int split_brain_serve_replicas(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct replication *k = arg;
    const char *name = json_str_or_empty(question, "volume"), *path;
    json_auto_t *volume = NULL, *replicas = json_array(), *notes = kept_notes(k->root, name);
    json_t *note;
    if (client_get(k->client, &keep_volumes, NULL, name, &volume, err))
        return err->code;
    bool holds = local_volume_is_here(volume, k->node);
    if (holds && (kept_volume_is_stale(volume) || access(local_volume_path(volume), F_OK) != 0))
        return err_set(err, ERR_UNAVAILABLE, "the volume's directory is being restored");
    json_object_foreach(notes, path, note)
    {
        mem_auto char *file = baseline_file(path);
        if (json_at(note, "service"))
            kept_observe_pods(note, path);
        if (access(path, F_OK) == 0)
            json_array_append_new(replicas, json_pack("{ss ss sO sb sb}", "node", k->node, "path", path,
                                                      "note", note, "baseline", access(file, F_OK) == 0,
                                                      "running", replication_in_use(k, volume, path)));
    }
    json_auto_t *baselines = split_brain_baselines(k, name);
    json_object_foreach(baselines, path, note)
    {
        mem_auto char *file = baseline_file(path);
        json_array_append_new(replicas,
                              json_pack("{ss ss sO sb sb}", "node", k->node, "path", path, "note", note,
                                        "baseline", access(file, F_OK) == 0, "baselineOnly", true));
    }
    return peer_rpc_write_json(answer, replicas, err);
}

/* Only directories with a note are read, whatever a question names. */
static int check_replica(const struct replication *k, const json_t *question, struct err *err)
{
    json_auto_t *notes = kept_notes(k->root, json_str_or_empty(question, "volume"));
    return json_object_get(notes, json_str_or_empty(question, "path"))
               ? 0
               : err_set(err, ERR_NOT_FOUND, "node %s has no such replica", k->node);
}

int split_brain_serve_baseline(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    mem_auto char *file = baseline_file(json_str_or_empty(question, "path"));
    buf_auto struct buf baseline = BUF_INIT, length = BUF_INIT;
    json_auto_t *others = split_brain_baselines(arg, json_str_or_empty(question, "volume"));
    bool of_another = json_object_get(others, json_str_or_empty(question, "path"));
    if ((!of_another && check_replica(arg, question, err)) || file_read(&baseline, file, err))
        return err->code;
    flow_put_number(&length, baseline.len);
    return answer.write(answer.arg, length.data, length.len, err)
               ?: answer.write(answer.arg, buf_str(&baseline), baseline.len, err);
}

/* Over a slow link it takes longer than who asked would wait in silence. */
static int read_baseline(struct source from, struct progress *progress, struct buf *out, struct err *err)
{
    char piece[16384];
    uint64_t left = 0;
    int rc = flow_read_number(from, &left, err);
    if (!rc && left > BASELINE_MAX)
        return err_set(err, ERR_CORRUPT, "the checksums of the common copy are too large");
    for (size_t len; !rc && left; left -= len) {
        len = left < sizeof(piece) ? left : sizeof(piece);
        rc = from.read(from.arg, piece, len, err) ?: progress_check(progress, err);
        if (!rc)
            buf_append(out, piece, len);
    }
    return rc;
}

int split_brain_fetch_baseline(struct replication *k, const json_t *base, struct progress *progress,
                               struct buf *out, struct err *err)
{
    struct peer_rpc_call *call = NULL;
    int rc = peer_rpc_ask(k->neighbours, json_str_or_empty(base, "node"), REPLICATION_BASELINE_SERVICE, base,
                          PATIENCE_S, &call, err);
    rc = rc ?: read_baseline(peer_rpc_source(call), progress, out, err);
    peer_rpc_hang_up(call);
    return rc;
}

int split_brain_serve_changes(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct replication *k = arg;
    struct progress progress = {.stopping = &k->stopping, .waiting = &answer};
    buf_auto struct buf baseline = BUF_INIT;
    int64_t changed = 0;
    int rc = check_replica(k, question, err);
    rc = rc ?: split_brain_fetch_baseline(k, json_at(question, "base"), &progress, &baseline, err);
    rc = rc ?: baseline_count(&baseline, json_str_or_empty(question, "path"), &progress, &changed, err);
    json_auto_t *result = json_pack("{sI}", "changed", (json_int_t)changed);
    return rc ?: peer_rpc_write_json(answer, result, err);
}

/* ---- deciding ---- */

/* The replicas of one volume. holder is among them, base among them or the baselines; or NULL. */
struct lineup {
    json_t *volume, *state, *replicas, *baselines;
    const json_t *holder, *base;
};

static void lineup_free(struct lineup *f)
{
    json_decref(f->volume);
    json_decref(f->state);
    json_decref(f->replicas);
    json_decref(f->baselines);
}
#define lineup_auto __attribute__((cleanup(lineup_free)))

/* A node speaks only for itself. */
static void add_replicas(struct lineup *f, const char *node, const json_t *found)
{
    const struct kept_view view = {.volume = f->volume, .state = f->state};
    json_t *replica;
    size_t i;
    json_array_foreach(found, i, replica)
    {
        if (strcmp(json_str_or_empty(replica, "node"), node) != 0)
            continue;
        const char *path = json_str_or_empty(replica, "path");
        bool named = !strcmp(json_str_or_empty(replica, "node"), local_volume_node(f->volume)) &&
                     !strcmp(path, local_volume_path(f->volume));
        if (named)
            f->holder = replica;
        if (named || kept_is_undecided(&view, path, json_at(replica, "note")))
            json_array_append(f->replicas, replica);
        else if (json_bool_at(replica, "baselineOnly") &&
                 kept_went_on_with(f->state, json_str_or_empty(replica, "note", "origin", "id")))
            json_array_append(f->baselines, replica);
    }
}

/* A third node that does not answer asks for a comparison itself, later. One of an earlier release never
 * does.
 */
static int gather(struct kept_pass *p, json_t *volume, struct lineup *f, struct err *err)
{
    json_auto_t *question = json_pack("{ss}", "volume", kube_name(volume)), *nodes = json_copy(p->view.live);
    const char *node;
    json_t *value;
    *f = (struct lineup){json_incref(volume), kept_state(volume), json_array(), json_array(), NULL, NULL};
    json_object_set_new(nodes, p->keep->node, json_true());
    json_object_foreach(nodes, node, value)
    {
        if (node_is_agent(json_object_get(p->view.nodes, node)) && !local_volume_is_here(volume, node) &&
            !kept_awaits_comparison(f->state, node))
            continue;
        json_auto_t *found = NULL;
        int rc = peer_rpc_ask_json(p->keep->neighbours, node, REPLICATION_REPLICAS_SERVICE, question,
                                   PATIENCE_S, &found, err);
        bool needed = !strcmp(node, p->keep->node) || !strcmp(node, local_volume_node(volume));
        if (rc && rc != ERR_METHOD && needed)
            return err_wrap(err, "compare with the replica on node %s", node);
        add_replicas(f, node, found);
    }
    f->base = f->holder ? split_brain_base(f->replicas, f->baselines, f->holder) : NULL;
    return 0;
}

static int measure(struct replication *k, struct lineup *f, struct err *err)
{
    const char *name = kube_name(f->volume);
    json_t *replica;
    size_t i;
    json_array_foreach(f->replicas, i, replica)
    {
        const char *node = json_str_or_empty(replica, "node");
        if (!f->base || !split_brain_descends(replica, f->base))
            continue;
        json_auto_t *answer = NULL;
        json_auto_t *question =
            json_pack("{ss sO s{ss sO sO}}", "volume", name, "path", json_at(replica, "path"), "base",
                      "volume", name, "node", json_at(f->base, "node"), "path", json_at(f->base, "path"));
        if (peer_rpc_ask_json(k->neighbours, node, REPLICATION_CHANGES_SERVICE, question, PATIENCE_S, &answer,
                              err))
            return err_wrap(err, "count the changes of the replica on node %s", node);
        json_set_int(replica, "changed", json_int_or(0, answer, "changed"));
    }
    return 0;
}

/* ---- the volumes of one pod stay together: that with the lowest name is decided by the changes of all ----
 */

/* Adds the other kept volumes of the volume's pods, by their names. */
static int find_siblings(struct kept_pass *p, json_t *siblings, struct err *err)
{
    json_auto_t *all = json_object();
    const char *name;
    json_t *volume;
    int rc = replication_siblings(p->keep, p->view.volume, p->view.pods, all, err);
    json_object_foreach(all, name, volume)
    {
        if (storage_is_kept(volume) && json_object_get(p->view.live, local_volume_node(volume)))
            json_object_set(siblings, name, volume);
    }
    return rc == ERR_FORBIDDEN ? 0 : rc;
}

static int add_changes_of(struct kept_pass *p, json_t *sibling, struct lineup *own, struct err *err)
{
    lineup_auto struct lineup f = {0};
    json_t *replica, *other;
    size_t i, k;
    if (gather(p, sibling, &f, err) || measure(p->keep, &f, err))
        return err->code;
    json_array_foreach(own->replicas, i, replica)
    {
        json_array_foreach(f.replicas, k, other)
        {
            if (json_equal(json_at(replica, "node"), json_at(other, "node")))
                json_set_int(replica, "beside",
                             json_int_or(0, replica, "beside") + json_int_or(0, other, "changed"));
        }
    }
    return 0;
}

/* *leader: the sibling that this volume follows, borrowed; NULL: it leads. ERR_STALE: that is not decided
 * yet. */
static int consult_siblings(struct kept_pass *p, json_t *siblings, struct lineup *own, const json_t **leader,
                            struct err *err)
{
    lineup_auto struct lineup f = {0};
    size_t count;
    mem_auto const char **names = json_sorted_keys(siblings, &count);
    if (count && strcmp(names[0], p->kept->name) < 0) {
        *leader = json_object_get(siblings, names[0]);
        if (gather(p, json_object_get(siblings, names[0]), &f, err))
            return err->code;
        return json_array_size(f.replicas) > (f.holder ? 1 : 0)
                   ? err_set(err, ERR_STALE, "waiting for the other replicas to be compared")
                   : 0;
    }
    for (size_t i = 0; i < count; i++)
        if (add_changes_of(p, json_object_get(siblings, names[i]), own, err))
            return err->code;
    return 0;
}

/* ---- the verdict ---- */

/* The holder has made copies meanwhile. Any other change means that somebody else has decided. */
static int refresh(struct kept_pass *p, struct err *err)
{
    struct kept_view *v = &p->view;
    json_auto_t *now = NULL;
    if (client_get(p->keep->client, &keep_volumes, NULL, p->kept->name, &now, err))
        return err->code;
    json_auto_t *state = kept_state(now);
    if (strcmp(local_volume_path(now), local_volume_path(v->volume)) != 0 || kept_is_over(now) ||
        !kube_equal(json_at(state, "displaced"), json_at(v->state, "displaced")))
        return err_set(err, ERR_STALE, "the volume has changed");
    json_decref(v->volume);
    json_decref(v->state);
    v->volume = json_incref(now);
    v->state = json_incref(state);
    return 0;
}

static int write_verdict(struct kept_pass *p, const json_t *replicas, const json_t *winner,
                         const json_t *base, struct err *err)
{
    struct kept_pass trial = *p;
    if (refresh(p, err))
        return err->code;
    trial.view.volume = json_deep_copy(p->view.volume);
    trial.view.state = json_deep_copy(p->view.state);
    split_brain_record(&trial.view, replicas, winner, base);
    int rc = kept_write(&trial, err);
    json_decref(trial.view.volume);
    json_decref(trial.view.state);
    return rc;
}

static void announce(struct kept_pass *p, const json_t *replicas, const json_t *winner)
{
    buf_auto struct buf text = BUF_INIT;
    const json_t *replica;
    size_t i;
    buf_printf(&text, "The replica on node %s is kept as the volume.", json_str_or_empty(winner, "node"));
    json_array_foreach(replicas, i, replica)
    {
        if (json_bool_at(replica, "superseded"))
            buf_printf(&text, " No pod was seen on that of node %s during the failover.",
                       json_str_or_empty(replica, "node"));
    }
    buf_puts(&text, " Bytes changed since the last common copy:");
    json_array_foreach(replicas, i, replica)
    {
        if (json_at(replica, "changed"))
            buf_printf(&text, " %lld on %s,", (long long)json_int_or(0, replica, "changed"),
                       json_str_or_empty(replica, "node"));
    }
    text.data[text.len - 1] = '\0';
    kept_tell(p, EVENT_NORMAL, "ReplicaChosen", text.data);
}

int split_brain_decide(struct kept_pass *p, struct err *err)
{
    lineup_auto struct lineup f = {0};
    json_auto_t *siblings = json_object();
    const json_t *leader = NULL;
    int rc = gather(p, p->view.volume, &f, err) ?: find_siblings(p, siblings, err);
    rc = rc ?: consult_siblings(p, siblings, &f, &leader, err);
    rc = rc ?: measure(p->keep, &f, err);
    split_brain_mark_superseded(f.replicas, f.base);
    const json_t *winner =
        split_brain_winner(f.replicas, f.holder, leader ? local_volume_node(leader) : NULL);
    for (int tries = 0; tries ? rc == ERR_CONFLICT && tries < WRITE_TRIES : !rc; tries++)
        rc = write_verdict(p, f.replicas, winner, f.base, err);
    if (!rc && f.base)
        announce(p, f.replicas, winner);
    if (rc == ERR_STALE)
        kept_waited(p, &(int64_t){0}, REPLICATION_SECOND);
    return rc == ERR_STALE ? 0 : rc;
}
