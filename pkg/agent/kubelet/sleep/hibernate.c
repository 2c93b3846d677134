/* See hibernate.h. */
#include "kubelet/sleep/hibernate.h"

#include "base/clock.h"
#include "base/disk_size.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "cgroup/processes.h"
#include "codec/json.h"
#include "cri/checkpoint_restore.h"
#include "helpers/sleep.h"
#include "pack/disk_reserve.h"
#include "pack/pack.h"
#include "volume/volume.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define LAYER "/layer"
#define UNFINISHED_LAYER "/layer.new"
#define MEMORY "/memory"
#define CRIU_POLL_US 200000

static char *path_of(const struct kubelet_container *c, const struct kubelet_instance *run, const char *part)
{
    mem_auto char *dir = kubelet_pod_dir(c->pod);
    return mem_printf("%s/sleep/%s%s", dir, run->id, part);
}

static bool has(const struct kubelet_container *c, const struct kubelet_instance *run, const char *part)
{
    mem_auto char *path = run->id ? path_of(c, run, part) : NULL;
    return path && access(path, F_OK) == 0;
}

static void discard(const struct kubelet_container *c, const struct kubelet_instance *run, const char *part)
{
    mem_auto char *path = path_of(c, run, part);
    tree_remove(path);
}

static void discard_checkpoint(const struct kubelet_container *c, const struct kubelet_instance *run)
{
    discard(c, run, LAYER);
    discard(c, run, UNFINISHED_LAYER);
    discard(c, run, MEMORY);
}

/* ---- the steps of a checkpoint, each for one container ---- */

typedef int step_fn(struct kubelet_container *c, const json_t *object, struct err *err);

static int mark(struct kubelet_container *c, const json_t *object, struct err *err)
{
    mem_auto char *dir = path_of(c, &c->now, "");
    (void)object;
    if (c->last.slept)
        discard(c, &c->last, "");
    c->now.slept = true;
    c->crashes = 0;
    return volume_make_dirs(dir, 0700, err);
}

static int freeze(struct kubelet_container *c, const json_t *object, struct err *err)
{
    return processes_freeze(object, c->now.id, err);
}

static uint64_t resident_bytes(const json_t *pids)
{
    uint64_t pages = 0;
    for (size_t i = 0; i < json_array_size(pids); i++) {
        mem_auto char *path =
            mem_printf("/proc/%lld/statm", (long long)json_integer_value(json_array_get(pids, i)));
        buf_auto struct buf text = BUF_INIT;
        if (!file_read(&text, path, NULL))
            pages += strtoull(strchrnul(buf_str(&text), ' '), NULL, 10);
    }
    return pages * (uint64_t)getpagesize();
}

static int save_layer(const struct kubelet_container *c, const char *upper, struct err *err)
{
    mem_auto char *fresh = path_of(c, &c->now, UNFINISHED_LAYER), *path = path_of(c, &c->now, LAYER);
    flow_auto_fd int fd = open(fresh, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_set_errno(err, "create %s", fresh);
    if (pack_folder(upper, sink_of_fd(&fd), &(struct pack_options){.layer = true}, err))
        return err->code;
    return rename(fresh, path) ? err_set_errno(err, "rename %s", fresh) : 0;
}

/* Nothing is synced: a checkpoint is of no use after a reboot, which ends its sandbox. */
static int save(struct kubelet_container *c, const json_t *object, struct err *err)
{
    struct kubelet *k = c->pod->kubelet;
    mem_auto char *memory = path_of(c, &c->now, MEMORY), *upper = NULL;
    json_auto_t *pids = NULL;
    struct disk_reserve reserve = {0};
    if (criu_upper_dir(k->data_dir, c->now.id, &upper, err) || processes_list(object, c->now.id, &pids, err))
        return err->code;
    uint64_t bytes = resident_bytes(pids) + (uint64_t)disk_size_below(upper, &k->stopping);
    if (disk_reserve_take(&reserve, k->data_dir, bytes))
        return err_set(err, ERR_IO, "the node has no disk space for %ju MiB", (uintmax_t)(bytes >> 20) + 1);
    int rc = criu_checkpoint(c->now.id, memory, NULL, false, err) ?: save_layer(c, upper, err);
    disk_reserve_give_back(&reserve, DISK_RESERVE_ALL);
    return rc;
}

/* No signal handler or hook may run: it would change volumes behind the checkpoint's back. */
static int end(struct kubelet_container *c, const json_t *object, struct err *err)
{
    probe_container_ended(c);
    if (processes_signal(object, c->now.id, SIGKILL, err) || processes_thaw(object, c->now.id, err) ||
        pod_stop_container(c->pod->kubelet, c->now.id, 0, err))
        return err->code;
    instance_refresh(c);
    return 0;
}

static int abandon(struct kubelet_container *c, const json_t *object, struct err *err)
{
    discard_checkpoint(c, &c->now);
    processes_thaw(object, c->now.id, err);
    return 0;
}

/* From the last to the first, so that sidecars outlast the containers that need them. */
static int for_running(const struct turn *turn, step_fn *step, struct err *err)
{
    for (size_t i = turn->pod->container_count; i-- > 0;) {
        struct kubelet_container *c = turn->pod->containers[i];
        bool lasting = c->kind == POD_CONTAINER_APP || c->kind == POD_CONTAINER_SIDECAR;
        if (lasting && c->now.state == POD_STATE_RUNNING && step(c, turn->object, err))
            return err_wrap(err, "container %s", c->name);
    }
    return 0;
}

static int checkpoint(const struct turn *turn, struct err *err)
{
    if (for_running(turn, mark, err))
        return err->code;
    if (!turn->pod->kubelet->own_containerd || !criu_possible())
        return err_set(err, ERR_INVALID, "the node has no CRIU, or uses an external container runtime");
    if (!sleep_can_checkpoint(turn->object))
        return err_set(err, ERR_INVALID, SLEEP_NO_CHECKPOINT);
    return for_running(turn, freeze, err) ?: for_running(turn, save, err) ?: for_running(turn, end, err);
}

void hibernate_save(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    struct err err;
    if (!sleep_pod_is_asleep(turn->object) || pod->sleep.saved || kube_pod_ready(turn->object) ||
        turn_deleting(turn) || pod->ended || !pod_any_running(pod))
        return;
    pod->sleep.saved = true;
    if (checkpoint(turn, &err)) {
        event_record(pod->kubelet->events, turn->object, EVENT_WARNING, "FailedCheckpoint",
                     "The pod sleeps without its memory: %s", err.message);
        for_running(turn, abandon, &err);
    }
    turn_wake(turn, clock_wall_us());
}

void hibernate_view(struct turn *turn, struct pod_plan_view *view)
{
    struct kubelet_pod *pod = turn->pod;
    view->asleep = sleep_pod_is_asleep(turn->object);
    /* Containers that are being stopped must not become ready again for the connection that wakes them. */
    pod->sleep.saved &= view->asleep || pod_any_running(pod);
    view->stopping = pod->sleep.saved;
    for (size_t i = 0; view->asleep && i < pod->container_count; i++)
        if (pod->containers[i]->now.slept)
            container_set_wait(pod->containers[i], "Asleep", NULL);
}

/* ---- restoring ---- */

void hibernate_order_restore(struct kubelet_container *c)
{
    if (!c->last.slept || !has(c, &c->last, LAYER))
        return;
    mem_auto char *layer = path_of(c, &c->last, LAYER), *memory = path_of(c, &c->last, MEMORY);
    struct err err;
    instance_refresh(c);
    bool same = !c->last.former && !strcmp(c->last.image_ref ?: "", c->now.image_ref ?: "");
    if (!same || criu_order(c->pod->kubelet->data_dir, c->now.id, layer, memory, false, &err))
        discard_checkpoint(c, &c->last);
}

/* Restored processes are stopped until they have been checked against the container's configuration. */
static int resume(const struct kubelet_container *c, const json_t *object, struct err *err)
{
    mem_auto char *memory = path_of(c, &c->last, MEMORY);
    json_auto_t *pids = NULL;
    if (c->now.state != POD_STATE_RUNNING) {
        err_set(err, ERR_IO, "%s", c->now.message ?: "it has ended");
        return criu_explain(memory, "restore.log", err);
    }
    if (processes_list(object, c->now.id, &pids, err) ||
        criu_verify(c->pod->kubelet->data_dir, c->now.id, pids, err))
        return err->code;
    return processes_signal(object, c->now.id, SIGCONT, err);
}

/* It was ready when it fell asleep. */
static void resume_probes(struct kubelet_container *c, const json_t *object)
{
    probe_container_resumed(c, pod_container_spec(object, c),
                            (struct probe_history){.started = true, .ready = true});
}

bool hibernate_finish_restore(struct kubelet_container *c, const json_t *object)
{
    struct err err;
    if (!c->last.slept || c->now.state == POD_STATE_CREATED || !has(c, &c->last, LAYER) ||
        c->pod->kubelet->stopping)
        return false;
    if (resume(c, object, &err)) {
        container_event(c, object, EVENT_WARNING, "FailedRestore",
                        "The container starts without its memory: %s", err.message);
        processes_signal(object, c->now.id, SIGKILL, &err);
    } else {
        resume_probes(c, object);
    }
    criu_order_remove(c->pod->kubelet->data_dir, c->now.id);
    discard_checkpoint(c, &c->last);
    return true;
}

static bool recover_container(struct kubelet_container *c, const json_t *object)
{
    struct err err;
    c->now.slept = has(c, &c->now, "");
    c->last.slept = has(c, &c->last, "");
    hibernate_finish_restore(c, object);
    if (!c->now.slept || c->now.state != POD_STATE_RUNNING)
        return true;
    mem_auto char *memory = path_of(c, &c->now, MEMORY);
    if (criu_under_way(memory))
        return false;
    abandon(c, object, &err);
    discard(c, &c->now, "");
    c->now.slept = false;
    return true;
}

bool hibernate_recover(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    if (pod->sleep.recovered || !kube_annotation(turn->object, SLEEP_ON_DEMAND_POD))
        return true;
    for (size_t i = 0; i < pod->container_count; i++) {
        if (!recover_container(pod->containers[i], turn->object)) {
            turn_wake(turn, clock_wall_us() + CRIU_POLL_US);
            return false;
        }
    }
    pod->sleep.recovered = true;
    return true;
}
