/* The target node's actions in a live migration. None of the pod's code runs here before move_wake. */
#include "migration/move_internal.h"

#include "cgroup/processes.h"
#include "cri/checkpoint_restore.h"
#include "kubelet/pod_image.h"
#include "migration/sandbox_net.h"

#include <signal.h>
#include <unistd.h>

#define STARTS_MAX 3

static int start_failure(const struct kubelet_container *c, struct err *err)
{
    return err_set(err, ERR_UNAVAILABLE, "container %s: %s", c->name,
                   c->wait_message ?: c->now.message ?: "it has ended");
}

const char *move_address(const struct kubelet_pod *pod)
{
    const json_t *guest = pod->move ? json_at(pod->move->record, "guest") : NULL;
    return strcmp(json_str_or_empty(guest, "sandbox"), pod->sandbox_id ?: "") != 0
               ? NULL
               : json_str(guest, "address");
}

void move_notice_sandbox(struct kubelet_pod *pod)
{
    if (pod->kubelet->moves)
        lent_ips_notice_bridge(pod->kubelet->moves->lent_ips);
    if (pod->move && move_keeps(pod) && move_side_of(pod->move->record).state == MOVE_PREPARING)
        json_set_str(json_at(pod->move->record, "guest"), "sandbox", pod->sandbox_id);
}

json_t *move_volumes_to_follow(const struct kubelet_pod *pod)
{
    bool prepares = pod->move && move_side_of(pod->move->record).state == MOVE_PREPARING;
    return prepares ? json_array_ensure(pod->move->record, "follow") : NULL;
}

bool move_lacks_volumes(const struct kubelet_pod *pod)
{
    return pod->move && move_side_of(pod->move->record).state == MOVE_HERE &&
           json_array_size(json_at(pod->move->record, "follow")) && !pod->volumes_ready && !pod->ended;
}

bool move_volumes_expected(const struct kubelet_pod *pod)
{
    return move_lacks_volumes(pod) && clock_wall_us() < json_int_or(0, pod->move->record, "deadline");
}

int move_prepare(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    json_t *images = json_object_ensure(pod->move->record, "images");
    if (move_check_pod(object, move_mode(pod), err))
        return err->code;
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        Cri__ImageStatusResponse *image = NULL;
        if (!move_carries(c))
            continue;
        const json_t *spec = pod_container_spec(object, c);
        int rc = pod_image_ensure(c, object, json_str_or_empty(spec, "image"),
                                  json_str_or_empty(spec, "imagePullPolicy"), &image);
        if (!rc && image->image)
            json_set_str(images, c->name, image->image->id);
        cri_free(image);
        if (rc)
            return start_failure(c, err);
    }
    if (move_keeps(pod))
        json_set_str(json_object_ensure(pod->move->record, "guest"), "address",
                     json_str_or_empty(object, "status", "podIP"));
    if (!pod_prepare(pod, object))
        return err_set(err, ERR_UNAVAILABLE, "the pod's %s cannot be created",
                       pod->volume_failures ? "volumes" : "sandbox");
    return move_mode(pod) == MOVE_MEMORY ? sandbox_net_shut(object, pod->sandbox_id, true, err) : 0;
}

void move_inherit(struct kubelet_pod *pod)
{
    pod_lock(pod);
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        const json_t *facts = move_facts(c), *ended = json_at(facts, "ended");
        if (c->now.id)
            continue;
        c->restarts = (int)json_int_or(0, facts, "restarts");
        int code = (int)json_int_or(0, ended, "code");
        if (ended && !move_carries(c))
            c->now = (struct kubelet_instance){.id = mem_strdup(json_str_or_empty(facts, "id")),
                                               .state = POD_STATE_EXITED,
                                               .exit_code = code,
                                               .reason = mem_strdup(code ? "Error" : "Completed"),
                                               .started_us = json_int_or(0, ended, "from"),
                                               .finished_us = json_int_or(0, ended, "until")};
    }
    pod_unlock(pod);
}

bool move_has_moved(const struct kubelet_container *c, const char *id)
{
    return !move_at_rest(move_side_of(c->pod->move->record).state) ||
           !strcmp(json_str_or_empty(move_facts(c), "id"), id);
}

bool move_restores(const struct kubelet_pod *pod)
{
    return pod->move && move_side_of(pod->move->record).state == MOVE_RECEIVED;
}

int move_start_container(struct kubelet_container *c, struct err *err)
{
    struct kubelet *k = c->pod->kubelet;
    mem_auto char *layer = c->pod->move ? move_path(c->pod, "layers", c->name) : NULL;
    mem_auto char *memory = move_restores(c->pod) ? move_path(c->pod, "memory", c->name) : NULL;
    if (!memory && (!layer || access(layer, F_OK)))
        return k->rt->ops->start_container(k->rt, c->now.id, err);
    int rc = criu_order(k->data_dir, c->now.id, layer, memory, move_keeps(c->pod), err);
    if (!rc)
        rc = k->rt->ops->start_container(k->rt, c->now.id, err);
    if (!rc) {
        disk_reserve_give_back(&c->pod->move->room, move_layer_bytes(c));
        unlink(layer);
    }
    if (!rc || !memory) /* else the runtime may still be at it, and must not start the program afresh */
        criu_order_remove(k->data_dir, c->now.id);
    return rc;
}

bool move_start_owed(const struct kubelet_container *c)
{
    if (!c->pod->move || c->now.state != POD_STATE_EXITED || c->now.attempt >= STARTS_MAX ||
        c->now.started_us != c->now.finished_us)
        return false;
    mem_auto char *layer = move_path(c->pod, "layers", c->name);
    return !access(layer, F_OK);
}

static int restore(struct kubelet_container *c, const json_t *object, struct err *err)
{
    mem_auto char *memory = move_path(c->pod, "memory", c->name), *ahead = move_ahead_of(c);
    json_auto_t *pids = NULL;
    if (criu_join(memory, ahead, err))
        return err->code;
    pod_start_container(c->pod, object, c);
    if (c->now.state != POD_STATE_RUNNING) {
        start_failure(c, err);
        return criu_explain(memory, "restore.log", err);
    }
    int rc = processes_list(object, c->now.id, &pids, err);
    return rc ? rc : criu_verify(c->pod->kubelet->data_dir, c->now.id, pids, err);
}

int move_restore(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    if (move_mode(pod) != MOVE_MEMORY)
        return 0;
    if (move_keeps(pod) &&
        sandbox_net_readdress(object, pod->sandbox_id, pod->ip, pod->kubelet->pod_cidr, err))
        return err->code;
    json_auto_t *copy = json_deep_copy(object), *granted = pod_resize_granted(pod, copy);
    int64_t began_us = clock_mono_us();
    move_inherit(pod);
    for (size_t i = 0; i < pod->container_count; i++)
        if (move_carries(pod->containers[i]) && restore(pod->containers[i], granted, err))
            return err_wrap(err, "resume");
    json_set_int(move_status(pod), "resumedMillis", (clock_mono_us() - began_us) / 1000);
    return 0;
}

int move_guard(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    if (pod->move->deleted)
        return 0;
    if (!pod->ips && pod->sandbox_id && pod_sandbox_refresh(pod))
        return err_set(err, ERR_UNAVAILABLE, "the container runtime does not respond");
    return pod->ips ? pod_ask_guard(pod, object, err) : 0;
}

int move_confirm(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    for (size_t i = 0; move_mode(pod) == MOVE_MEMORY && i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        json_auto_t *pids = NULL;
        if (move_carries(c) && (processes_list(object, c->now.id, &pids, err) || !json_array_size(pids)))
            return start_failure(c, err);
    }
    return move_guard(pod, object, err);
}

void move_resume_probes(struct kubelet_container *c, const json_t *object)
{
    if (c->now.state != POD_STATE_RUNNING)
        return;
    const json_t *facts = move_facts(c);
    probe_container_resumed(c, pod_container_spec(object, c),
                            (struct probe_history){.started = json_bool_at(facts, "started"),
                                                   .ready = json_bool_at(facts, "ready")});
}

/* Each node has measured its part by its own clock. */
void move_note_away(struct kubelet_pod *pod)
{
    const struct pod_move *move = pod->move;
    int64_t there_ms =
        json_int_or(0, move->heard, "now") / 1000 - json_int_or(0, move->heard, "stopped") / 1000;
    if (move->heard)
        json_set_int(move_status(pod), "awayMillis", there_ms + (clock_mono_us() - move->heard_us) / 1000);
}

int move_wake(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    if (move_mode(pod) != MOVE_MEMORY)
        return 0;
    if (sandbox_net_shut(object, pod->sandbox_id, false, err))
        return err->code;
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        if (!move_carries(c) || !c->now.id)
            continue;
        if (processes_signal(object, c->now.id, SIGCONT, err))
            return err->code;
        move_resume_probes(c, object);
    }
    move_note_away(pod);
    if (move_address(pod)) /* else they ask after a while */
        sandbox_net_greet(object, pod->sandbox_id, move_address(pod), err);
    move_forget_memory(pod);
    return 0;
}

/* On either node. The programs get no word of it: they live on elsewhere. */
int move_clear(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    if (move_keeps(pod)) {
        sandbox_net_readdress(object, pod->sandbox_id, NULL, NULL, err);
        lent_ips_redirect(pod->kubelet->moves->lent_ips, json_str_or_empty(object, "status", "podIP"));
    } else if (move_mode(pod) == MOVE_MEMORY) { /* so that clients hear of the end of their connections */
        sandbox_net_shut(object, pod->sandbox_id, false, err);
    }
    for (size_t i = 0; i < pod->container_count; i++) {
        struct kubelet_container *c = pod->containers[i];
        probe_container_ended(c);
        if (move_carries(c) && c->now.id &&
            (processes_signal(object, c->now.id, SIGKILL, err) || processes_thaw(object, c->now.id, err)))
            return err->code;
    }
    if (pod_remove_all(pod, NULL, false))
        return err_set(err, ERR_UNAVAILABLE, "the previous instance of the pod cannot be removed yet");
    for (size_t i = 0; i < pod->container_count; i++)
        if (move_carries(pod->containers[i]) && pod->containers[i]->now.id)
            criu_order_remove(pod->kubelet->data_dir, pod->containers[i]->now.id);
    return 0;
}
