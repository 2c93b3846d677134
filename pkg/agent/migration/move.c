/* The live migration step of a pod's sync. See move_internal.h. */
#include "migration/move_internal.h"

#include "base/log.h"
#include "base/mounts.h"
#include "cri/checkpoint_restore.h"
#include "volume/volume.h"

#include <sys/mount.h>
#include <sys/stat.h>

int moves_start(struct kubelet *k, const struct kubelet_options *options, struct err *err)
{
    struct moves *moves = k->moves = mem_alloc(sizeof(*moves));
    *moves = (struct moves){.kubelet = k,
                            .client = options->move_client,
                            .neighbours = options->neighbours,
                            .lent_ips = lent_ips_new(k),
                            .dir = mem_printf("%s/moves", k->data_dir),
                            .offer_lock = PTHREAD_MUTEX_INITIALIZER,
                            .lock = PTHREAD_MUTEX_INITIALIZER,
                            .changed = PTHREAD_COND_INITIALIZER,
                            .records = json_object()};
    int rc = move_records_load(moves, err);
    const char *uid;
    json_t *record;
    kubelet_lock(k);
    json_object_foreach(moves->records, uid, record)
    {
        if (!move_at_rest(move_side_of(record).state) && !kubelet_pod_find(k, uid))
            kubelet_pod_add(k, uid, json_str_or_empty(record, "namespace"), json_str_or_empty(record, "pod"));
    }
    kubelet_unlock(k);
    if (!rc)
        move_serve(moves);
    return rc;
}

void moves_free(struct moves *moves)
{
    if (!moves)
        return;
    move_withdraw(moves);
    lent_ips_free(moves->lent_ips);
    json_decref(moves->records);
    free(moves->dir);
    free(moves);
}

void move_release(struct kubelet_pod *pod)
{
    if (!pod->move)
        return;
    disk_reserve_give_back(&pod->move->room, DISK_RESERVE_ALL);
    json_decref(pod->move->record);
    json_decref(pod->move->heard);
    free(pod->move);
    pod->move = NULL;
}

/* ---- what the actions share ---- */

json_t *move_status(const struct kubelet_pod *pod)
{
    return json_object_ensure(pod->move->record, "status");
}

enum move_mode move_mode(const struct kubelet_pod *pod)
{
    return move_mode_named(json_str_or_empty(move_status(pod), "mode"));
}

bool move_keeps(const struct kubelet_pod *pod)
{
    return move_keeps_address(pod->move->record);
}

void move_blame(struct kubelet_pod *pod, const char *reason)
{
    if (!json_at(pod->move->record, "reason"))
        json_set_str(pod->move->record, "reason", reason);
}

json_t *move_facts(const struct kubelet_container *c)
{
    return json_at(c->pod->move->record, "containers", c->name);
}

bool move_carries(const struct kubelet_container *c)
{
    return c->kind == POD_CONTAINER_APP || c->kind == POD_CONTAINER_SIDECAR;
}

char *move_path(const struct kubelet_pod *pod, const char *part, const char *container)
{
    mem_auto char *dir = kubelet_pod_dir(pod);
    return mem_printf("%s/move/%s%s%s", dir, part, *container ? "/" : "", container);
}

uint64_t move_layer_bytes(const struct kubelet_container *c)
{
    mem_auto char *path = move_path(c->pod, "layers", c->name);
    struct stat st;
    return stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
}

/* Memory has keys in it, and stays off the disk. */
int move_add_memory(const struct kubelet_pod *pod, const char *part, json_t *folders, struct err *err)
{
    mem_auto char *memory = move_path(pod, part, "");
    json_array_append_new(folders, json_string(memory));
    umount2(memory, MNT_DETACH);
    int rc = volume_make_dirs(memory, 0700, err);
    if (!rc && !mounts_tmpfs(memory, MS_NOSUID | MS_NODEV, "mode=0700"))
        rc = err_set_errno(err, "mount tmpfs at %s", memory);
    return rc;
}

void move_forget_memory(const struct kubelet_pod *pod)
{
    mem_auto char *memory = move_path(pod, "memory", ""), *ahead = move_path(pod, "ahead", "");
    umount2(ahead, MNT_DETACH);
    umount2(memory, MNT_DETACH);
}

int move_folders(const struct kubelet_pod *pod, const json_t *object, json_t **out, struct err *err)
{
    mem_auto char *dir = kubelet_pod_dir(pod), *layers = move_path(pod, "layers", "");
    size_t i;
    json_t *volume;
    *out = json_array();
    if (move_mode(pod) == MOVE_RESTART)
        return 0;
    json_array_append_new(*out, json_string(layers));
    json_array_foreach(json_at(object, "spec", "volumes"), i, volume)
    {
        mem_auto char *path = volume_empty_dir(dir, volume);
        if (path)
            json_array_append_new(*out, json_string(path));
    }
    int rc = volume_make_dirs(layers, 0700, err);
    if (rc || move_mode(pod) != MOVE_MEMORY)
        return rc;
    mem_auto char *shared = criu_shared_memory(pod->kubelet->data_dir, pod->sandbox_id);
    rc = move_add_memory(pod, "memory", *out, err);
    json_array_append_new(*out, json_string(shared));
    return rc;
}

json_t *move_growing(const struct kubelet_pod *pod)
{
    mem_auto char *layers = move_path(pod, "layers", ""), *memory = move_path(pod, "memory", "");
    return json_pack("{ss ss}", "layers", layers, "memory", memory);
}

bool move_grows(const json_t *growing, const char *folder)
{
    return !strcmp(json_str_or_empty(growing, "layers"), folder) ||
           !strcmp(json_str_or_empty(growing, "memory"), folder);
}

/* ---- the turn ---- */

static enum move_state state_of(const struct kubelet_pod *pod)
{
    return move_side_of(pod->move->record).state;
}

static bool is_bound_here(const struct kubelet_pod *pod, const json_t *object)
{
    return !strcmp(json_str_or_empty(object, "spec", "nodeName"), pod->kubelet->node_name);
}

static void fail(struct kubelet_pod *pod, const char *what)
{
    mem_auto char *reason = mem_printf("node %s: %s", pod->kubelet->node_name, what);
    pod->move->problem = true;
    move_blame(pod, reason);
}

bool move_unwatched(struct kubelet_pod *pod)
{
    struct moves *moves = pod->kubelet->moves;
    json_t *record = pod->move ? NULL : move_record_get(moves, pod->uid);
    if (record) {
        pod->move = mem_zalloc(sizeof(*pod->move));
        pod->move->record = record;
        if (!json_object_del(record, "restarted") && !move_at_rest(state_of(pod)))
            fail(pod, "katena was restarted");
    }
    if (!pod->move)
        return false;
    json_auto_t *object = kubelet_pod_object(pod);
    return !is_bound_here(pod, object);
}

static struct move_step decide(struct kubelet_pod *pod)
{
    struct pod_move *move = pod->move;
    enum move_state state = state_of(pod);
    if (move_at_rest(state))
        return (struct move_step){MOVE_REST, state};
    if (pod->kubelet->stopping || pod->kubelet->halt_us[HALT_ORDINARY])
        fail(pod, "katena was stopped");
    else if ((move_lets_run(state) || state == MOVE_SAVED) && move_called_off(pod))
        fail(pod, "the migration was cancelled");
    const struct move_view view = {.own = move_side_of(move->record),
                                   .other = move_side_of(move->heard),
                                   .heard = move->heard != NULL,
                                   .problem = move->problem,
                                   .late = clock_wall_us() > json_int_or(0, move->record, "deadline"),
                                   .deleted = move->deleted,
                                   .streams = json_bool_at(move->heard, "streams"),
                                   .ahead = state == MOVE_OFFERED && move_mode(pod) == MOVE_MEMORY &&
                                            criu_tracks_memory()};
    if (view.other.attempt == view.own.attempt && json_str(move->heard, "reason"))
        move_blame(pod, json_str(move->heard, "reason"));
    if (view.deleted || view.late)
        move_blame(pod, view.deleted ? "the pod was deleted" : MOVE_LATE);
    if (state == MOVE_SAVED && view.other.state != MOVE_RESTORED && !view.problem && !view.late)
        move_tell_phase(pod, view.other.state == MOVE_RECEIVED ? "Resuming" : "Sending");
    return move_plan(&view);
}

/* False: it is to be tried again later. */
static bool take_step(struct kubelet_pod *pod, const json_t *object, struct move_step step)
{
    static move_action_fn *const actions[MOVE_ACTIONS] = {[MOVE_SURVEY] = move_survey,
                                                          [MOVE_SAVE] = move_save,
                                                          [MOVE_BIND] = move_give,
                                                          [MOVE_RETURN] = move_return,
                                                          [MOVE_PREPARE] = move_prepare,
                                                          [MOVE_FETCH] = move_fetch,
                                                          [MOVE_RESTORE] = move_restore,
                                                          [MOVE_CONFIRM] = move_confirm,
                                                          [MOVE_WAKE] = move_wake,
                                                          [MOVE_CLEAR] = move_clear,
                                                          [MOVE_SAVE_AHEAD] = move_save_ahead,
                                                          [MOVE_FETCH_AHEAD] = move_fetch_ahead,
                                                          [MOVE_RETRACT] = move_retract};
    struct err err;
    int rc = actions[step.action] ? actions[step.action](pod, object, &err) : 0;
    if (!rc)
        rc = move_record_put(pod->kubelet->moves, pod->uid, pod->move->record, step.next, &err);
    /* A pod that has arrived needs its room until its containers start. */
    if (!rc && (step.next == MOVE_SAVED || (move_at_rest(step.next) && step.action != MOVE_WAKE)))
        disk_reserve_give_back(&pod->move->room, DISK_RESERVE_ALL);
    if (!rc && move_at_rest(step.next))
        move_records_sweep(pod->kubelet->moves);
    if (!rc && move_at_rest(step.next))
        mem_trim();
    if (!rc)
        return true;
    log_warn("kubelet", "migrating %s/%s: %s", pod->namespace, pod->name, err.message);
    fail(pod, err.message);
    return !move_at_rest(step.next);
}

enum move_verdict move_advance(struct kubelet_pod *pod, const json_t *object, bool deleted, int64_t *due_us)
{
    struct err err;
    struct move_step step;
    pod->move->deleted = deleted;
    do
        step = decide(pod);
    while (step.action != MOVE_REST && step.action != MOVE_LISTEN && take_step(pod, object, step));
    if (step.action != MOVE_REST) {
        bool heard = step.action == MOVE_LISTEN && !move_listen(pod, &err);
        int64_t again_us = clock_wall_us() + (heard ? 0 : MOVE_SECOND);
        *due_us = again_us < *due_us ? again_us : *due_us;
    }
    if (state_of(pod) == MOVE_AWAY) /* the end of a pod is confirmed by the node that it names */
        return deleted && is_bound_here(pod, object) ? MOVE_RUN : MOVE_FORGET;
    if (!move_lets_run(state_of(pod)))
        return MOVE_HOLD;
    move_inherit(pod);
    return MOVE_RUN;
}
