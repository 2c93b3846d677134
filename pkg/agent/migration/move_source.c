/*
 * The source node's actions in a live migration. It keeps everything that the pod needs to resume, until the
 * pod runs on the target.
 */
#include "migration/move_internal.h"

#include "base/disk_size.h"
#include "base/tree_remove.h"
#include "cgroup/processes.h"
#include "cri/checkpoint_restore.h"
#include "migration/sandbox_net.h"
#include "pack/pack.h"
#include "volume/claim_volume.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

/* What a move that has stopped its pod leaves free of the disk. Below that, pods are evicted. */
#define LAST_SPARE_PERCENT 5
/* How old the target's last word may be when the pod is given. */
#define FRESH_US (MOVE_SECOND / 20)

/* The run that is saved; NULL: the container has none. */
static const char *saved_id(const struct kubelet_container *c)
{
    return move_carries(c) ? json_str(move_facts(c), "id") : NULL;
}

static int describe_running(struct kubelet_container *c, json_t *facts, struct err *err)
{
    struct kubelet *k = c->pod->kubelet;
    pod_lock(c->pod);
    bool runs = c->now.state == POD_STATE_RUNNING && !c->killing && !c->in_post_start;
    json_object_set_new(facts, "ready", json_boolean(c->ready));
    json_object_set_new(facts, "started", json_boolean(c->started));
    pod_unlock(c->pod);
    if (move_mode(c->pod) == MOVE_RESTART)
        return 0;
    if (!runs)
        return err_set(err, ERR_CONFLICT, "container %s is not running", c->name);
    mem_auto char *upper = NULL;
    Cri__ImageStatusResponse *image = NULL;
    if (criu_upper_dir(k->data_dir, c->now.id, &upper, err) ||
        k->rt->ops->image_status(k->rt, c->now.image_ref ?: "", &image, err))
        return err->code;
    bool same =
        image->image && !strcmp(image->image->id, json_str_or_empty(c->pod->move->heard, "images", c->name));
    cri_free(image);
    json_set_str(facts, "upper", upper);
    return same || move_mode(c->pod) != MOVE_MEMORY
               ? 0
               : err_set(err, ERR_CONFLICT, "the target has a different image for container %s", c->name);
}

static int describe(struct kubelet_container *c, json_t *facts, struct err *err)
{
    json_set_str(facts, "id", c->now.id);
    json_set_int(facts, "restarts", c->restarts);
    if (move_carries(c))
        return describe_running(c, facts, err);
    if (c->now.state != POD_STATE_EXITED)
        return err_set(err, ERR_CONFLICT, "container %s has to exit first", c->name);
    if (c->kind == POD_CONTAINER_EPHEMERAL || move_mode(c->pod) != MOVE_RESTART)
        json_object_set_new(facts, "ended",
                            json_pack("{si sI sI}", "code", c->now.exit_code, "from",
                                      (json_int_t)c->now.started_us, "until",
                                      (json_int_t)c->now.finished_us));
    return 0;
}

static int count_connections(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    int count =
        json_bool_at(object, "spec", "hostNetwork") ? 0 : sandbox_net_connections(object, pod->sandbox_id);
    if (count && !strcmp(json_str_or_empty(pod->move->record, "spec", "connections"), "Refuse"))
        return err_set(err, ERR_CONFLICT, "the pod has open connections (%d), and spec.connections is Refuse",
                       count);
    json_set_int(move_status(pod), move_keeps(pod) ? "keptConnections" : "closedConnections", count);
    return 0;
}

/* The target has taken it from the pod's status, which others may write. */
static int lend_address(struct kubelet_pod *pod, struct err *err)
{
    if (!pod->ips || strcmp(pod->ips, json_str_or_empty(pod->move->heard, "guest", "address")) != 0)
        return err_set(err, ERR_CONFLICT, "the pod's IP address differs from the one in its status");
    return lent_ips_grant(pod->kubelet->moves->lent_ips, pod, err);
}

static int no_room(uint64_t lacking, int spare_percent, struct err *err)
{
    return err_set(err, ERR_IO,
                   "not enough disk space to copy the pod's writable layers and leave %d %% of the disk "
                   "free: free at least %ju MiB",
                   spare_percent, (uintmax_t)(lacking >> 20) + 1);
}

/* Reservations do not count: two pods that are stopped would wait for each other's. */
static int check_last_room(const struct kubelet *k, uint64_t bytes, struct err *err)
{
    uint64_t lacking = bytes ? disk_reserve_lacking_urgently(k->data_dir, bytes, LAST_SPARE_PERCENT) : 0;
    return lacking ? no_room(lacking, LAST_SPARE_PERCENT, err) : 0;
}

struct layer_copy {
    const struct kubelet *kubelet;
    int fd;
    struct disk_reserve *room;
    uint64_t bytes;
};

static int count_bytes(void *arg, const void *data, size_t len, struct err *err)
{
    struct layer_copy *copy = arg;
    (void)data;
    copy->bytes += len;
    return copy->kubelet->stopping ? err_set(err, ERR_IO, "katena was stopped") : 0;
}

/* Pods write meanwhile, and heed no reservation. */
static int write_sparing(void *arg, const void *data, size_t len, struct err *err)
{
    struct layer_copy *copy = arg;
    struct sink file = sink_of_fd(&copy->fd);
    int rc = check_last_room(copy->kubelet, len, err) ?: file.write(file.arg, data, len, err);
    disk_reserve_give_back(copy->room, len);
    return rc;
}

/* Adds the size of its copy, which holes and hard links make another than that on the disk. */
static int measure_layer(struct layer_copy *copy, const json_t *facts, struct err *err)
{
    const char *upper = json_str(facts, "upper");
    return upper ? pack_folder(upper, (struct sink){count_bytes, copy}, &(struct pack_options){.layer = true},
                               err)
                 : 0;
}

/* Also finds a layer that cannot be packed, which a container that was ended would lose. */
static int reserve_layers(const struct kubelet_pod *pod, const json_t *containers, struct err *err)
{
    struct layer_copy all = {.kubelet = pod->kubelet};
    for (size_t i = 0; i < pod->container_count; i++)
        if (measure_layer(&all, json_at(containers, pod->containers[i]->name), err))
            return err->code;
    if (clock_wall_us() > json_int_or(0, pod->move->record, "deadline"))
        return err_set(err, ERR_TIMEOUT, MOVE_LATE);
    uint64_t lacking = disk_reserve_take(&pod->move->room, pod->kubelet->data_dir, all.bytes);
    return lacking ? no_room(lacking, DISK_RESERVE_SPARE_PERCENT, err) : 0;
}

/* The target has their paths from its own chain. Under another one a volume would not follow. */
static int measure_volumes(struct kubelet_pod *pod, struct err *err)
{
    const json_t *paths = json_at(pod->move->heard, "follow");
    int64_t bytes = 0;
    for (size_t i = 0; i < json_array_size(paths); i++) {
        const char *path = json_or_empty_(json_array_get(paths, i));
        if (!claim_volume_used(pod->kubelet->data_dir, path))
            return err_set(err, ERR_CONFLICT,
                           "according to the target, a replicated volume is on another node");
        bytes += disk_size_below(path, &pod->kubelet->stopping);
    }
    json_set_int(pod->move->record, "followBytes", bytes);
    return 0;
}

int move_survey(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    json_auto_t *containers = json_object();
    mem_auto char *layers = move_path(pod, "layers", "");
    if (pod->ended || pod->sandbox != POD_SANDBOX_READY)
        return err_set(err, ERR_CONFLICT, "the pod is not running");
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        if (!c->now.id)
            return err_set(err, ERR_CONFLICT, "container %s has not started", c->name);
        if (describe(c, json_object_ensure(containers, c->name), err))
            return err->code;
    }
    /* It is open already. But a frozen pod is thawed only after this has worked. */
    if (move_mode(pod) == MOVE_MEMORY && sandbox_net_shut(object, pod->sandbox_id, false, err))
        return err_wrap(err, "mode Memory needs a working nft; try mode Files");
    if (measure_volumes(pod, err) || reserve_layers(pod, containers, err) ||
        count_connections(pod, object, err) || (move_keeps(pod) && lend_address(pod, err)))
        return err->code;
    json_object_set(pod->move->record, "containers", containers);
    json_object_set_new(pod->move->record, "streams", json_boolean(move_mode(pod) != MOVE_RESTART));
    move_tell_phase(pod, "Saving");
    return tree_remove(layers) ? err_set_errno(err, "remove %s", layers) : 0;
}

/* The file is there only when it is whole. */
static int save_layer(const struct kubelet_container *c, struct err *err)
{
    const char *upper = json_str(move_facts(c), "upper");
    mem_auto char *path = move_path(c->pod, "layers", c->name),
                  *fresh = mem_printf("%s" MOVE_UNFINISHED, path);
    if (!upper || !access(path, F_OK))
        return 0;
    flow_auto_fd int fd = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set_errno(err, "create %s", fresh);
    struct layer_copy copy = {.kubelet = c->pod->kubelet, .fd = fd, .room = &c->pod->move->room};
    int rc =
        pack_folder(upper, (struct sink){write_sparing, &copy}, &(struct pack_options){.layer = true}, err);
    if (!rc && rename(fresh, path))
        rc = err_set_errno(err, "rename %s", fresh);
    unlink(fresh);
    return rc;
}

static int save_memory(const struct kubelet_container *c, struct err *err)
{
    mem_auto char *dir = move_path(c->pod, "memory", c->name), *ahead = move_ahead_of(c);
    int rc = criu_checkpoint(saved_id(c), dir, ahead, move_keeps(c->pod), err);
    if (rc && ahead)
        rc = move_do_without_ahead(c, dir, err)
                 ?: criu_checkpoint(saved_id(c), dir, NULL, move_keeps(c->pod), err);
    return rc ? err_wrap(err, "save container %s", c->name) : 0;
}

/* From the last to the first, so that sidecars outlast those who need them. */
static int halt(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    int rc = 0;
    for (size_t i = pod->container_count; !rc && i-- > 0;) {
        struct kubelet_container *c = pod->containers[i];
        if (!saved_id(c))
            continue;
        probe_container_ended(c);
        rc = move_mode(pod) == MOVE_MEMORY ? processes_freeze(object, saved_id(c), err)
                                           : pod_end_container(c, object, saved_id(c), err);
    }
    return rc;
}

int move_save(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    bool memory = move_mode(pod) == MOVE_MEMORY;
    int64_t began_us = clock_mono_us();
    json_t *folders = NULL;
    int rc = move_folders(pod, object, &folders, err);
    json_object_set_new(pod->move->record, "folders", folders);
    json_set_int(pod->move->record, "stopped", clock_wall_us());
    if (!rc)
        rc = halt(pod, object, err);
    if (!rc && memory)
        rc = sandbox_net_shut(object, pod->sandbox_id, true, err);
    if (!rc && memory)
        rc = count_connections(pod, object, err);
    if (!rc) { /* from here on it is sent; the layers come first, so as to travel while CRIU works */
        json_object_set_new(pod->move->record, "growing", move_growing(pod));
        move_record_share(pod->kubelet->moves, pod->uid, pod->move->record);
    }
    for (size_t i = 0; !rc && i < pod->container_count; i++)
        rc = save_layer(pod->containers[i], err);
    for (size_t i = 0; !rc && memory && i < pod->container_count; i++)
        rc = saved_id(pod->containers[i]) ? save_memory(pod->containers[i], err) : 0;
    json_set_int(pod->move->record, "saved", clock_mono_us());
    json_set_int(move_status(pod), "savedMillis", (clock_mono_us() - began_us) / 1000);
    return rc;
}

/* A pod that is given into a cut stands still until that ends. A cut that has begun makes the binding slow.
 */
int move_give(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    (void)object;
    int rc = move_bind(pod, json_str_or_empty(pod->move->record, "other"), err);
    if (!rc && clock_mono_us() - pod->move->heard_us > FRESH_US && move_reach(pod, err))
        rc = err_wrap(err, "the target did not respond during the handover");
    return rc;
}

static int reopen(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    for (size_t i = 0; i < pod->container_count; i++) {
        mem_auto char *memory = move_path(pod, "memory", pod->containers[i]->name);
        if (criu_under_way(memory))
            return err_set(err, ERR_UNAVAILABLE, "the pod is still being saved");
    }
    if (move_guard(pod, object, err))
        return err->code;
    return sandbox_net_shut(object, pod->sandbox_id, false, err);
}

static int thaw(struct kubelet_container *c, const json_t *object, struct err *err)
{
    mem_auto char *layer = move_path(c->pod, "layers", c->name);
    unlink(layer);
    int rc = processes_thaw(object, saved_id(c), err);
    if (!rc)
        move_resume_probes(c, object);
    return rc;
}

/* This is tried every second, so it measures once, and writes nothing until all fits. */
static int save_ended_layer(const struct kubelet_container *c, struct err *err)
{
    mem_auto char *path = move_path(c->pod, "layers", c->name);
    json_t *facts = move_facts(c);
    struct layer_copy copy = {.kubelet = c->pod->kubelet, .bytes = json_int_or(0, facts, "layerBytes")};
    if (!access(path, F_OK))
        return 0;
    if (!copy.bytes && measure_layer(&copy, facts, err))
        return err->code;
    json_set_int(facts, "layerBytes", (int64_t)copy.bytes);
    mem_auto char *fresh = mem_printf("%s" MOVE_UNFINISHED, path);
    unlink(fresh); /* what a crash has left takes room */
    return check_last_room(copy.kubelet, copy.bytes, err) ?: save_layer(c, err);
}

/* One that was ended starts again as if it had arrived: with its files, whatever its restart policy says. */
static int renew(struct kubelet_container *c, const json_t *object, struct err *err)
{
    struct kubelet *k = c->pod->kubelet;
    json_auto_t *folders = NULL;
    if (c->pod->move->deleted) /* its end must not wait for room on the disk */
        return 0;
    if (move_folders(c->pod, object, &folders, err) || pod_end_container(c, object, c->now.id, err))
        return err->code;
    int rc = save_ended_layer(c, err);
    if (rc == ERR_IO) /* room can be made */
        return rc;
    if (rc)
        container_event(c, object, EVENT_WARNING, "FailedMove", "Starting without its files: %s",
                        err->message);
    const char *const ids[] = {c->last.id, c->now.id};
    for (size_t i = 0; i < 2; i++)
        if (ids[i] && k->rt->ops->remove_container(k->rt, ids[i], err) && err->code != ERR_NOT_FOUND)
            return err->code;
    pod_lock(c->pod);
    instance_clear(&c->last);
    instance_clear(&c->now);
    pod_unlock(c->pod);
    return 0;
}

int move_return(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    /* Mostly it is bound here anyway. Else move_notice tries again. */
    move_bind(pod, pod->kubelet->node_name, err);
    if (move_mode(pod) == MOVE_MEMORY && reopen(pod, object, err))
        return err->code;
    for (size_t i = pod->container_count; i-- > 0;) {
        struct kubelet_container *c = pod->containers[i];
        if (!saved_id(c) || (c->now.id && strcmp(saved_id(c), c->now.id) != 0))
            continue;
        if (move_mode(pod) == MOVE_MEMORY ? thaw(c, object, err) : c->now.id && renew(c, object, err))
            return err->code;
    }
    move_forget_memory(pod);
    return 0;
}
