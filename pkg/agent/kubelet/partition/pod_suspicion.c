/* See pod_suspicion.h. */
#include "kubelet/partition/pod_suspicion.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/partition.h"
#include "codec/json.h"
#include "helpers/node_features.h"
#include "helpers/partition/eviction.h"
#include "helpers/partition/unreachable.h"
#include "kubelet/partition/suspicion_plan.h"
#include "kubelet/restart_policy.h"

#include <string.h>
#include <unistd.h>

#define LOOK_AGAIN_US INT64_C(1000000)
#define FINAL_LOOK_US INT64_C(5000000) /* no event announces that a creation has become final */

/* ---- the copy of an object that a merge may take back ---- */

static char *copy_path(const struct kubelet_pod *pod)
{
    mem_auto char *dir = kubelet_pod_dir(pod);
    return mem_printf("%s/created-apart.json", dir);
}

/* NULL: there is none. */
static json_t *copy_read(const struct kubelet_pod *pod)
{
    mem_auto char *path = copy_path(pod);
    buf_auto struct buf text = BUF_INIT;
    struct err err;
    return file_read(&text, path, &err) ? NULL : json_parse(text.data, text.len, NULL);
}

/* Not synced: a pod that has lost power is not restored. */
static void copy_write(const struct kubelet_pod *pod, const json_t *object)
{
    mem_auto char *path = copy_path(pod);
    json_auto_t *before = copy_read(pod);
    buf_auto struct buf text = BUF_INIT;
    struct err err;
    if (json_equal(before, object))
        return;
    json_dump_buf(&text, object);
    if (file_replace(path, text.data, text.len, &err))
        log_warn("kubelet", "pod %s/%s: %s", pod->namespace, pod->name, err.message);
}

static void copy_remove(const struct kubelet_pod *pod)
{
    mem_auto char *path = copy_path(pod);
    unlink(path);
}

void suspicion_recall(struct kubelet_pod *pod)
{
    json_auto_t *copy = copy_read(pod);
    pod->suspicion.created_apart = copy != NULL;
}

/* ---- pods without an object ---- */

/* A twin that was created on the branch that lost has no record. It matters if its volume's replica stays, or
 * if the other one has been stopped. *object is the caller's. */
static int find_lost_twin(struct kubelet_pod *pod, const json_t *other, json_t **object)
{
    json_auto_t *kept = json_array();
    if (!pod->suspicion.twin && !pod->suspicion.created_apart)
        return ERR_NOT_FOUND;
    *object = kubelet_pod_object(pod) ?: copy_read(pod);
    if (pod->suspicion.twin)
        return 0;
    if (deletion_is_irrevocable(*object) || !suspicion_is_twin(*object, other))
        return ERR_NOT_FOUND;
    int rc = pod_kept_volumes(pod->kubelet->client, *object, kept, NULL);
    pod->suspicion.twin = !rc && (json_array_size(kept) > 0 || suspicion_is_fenced(other));
    return rc ?: pod->suspicion.twin ? 0 : ERR_NOT_FOUND;
}

/* That the other one is fenced may be an intermediate state. */
void suspicion_note_twin(struct kubelet_pod *pod)
{
    json_auto_t *other = NULL, *object = NULL;
    if (pod->suspicion.created_apart && !pod->suspicion.twin &&
        !client_get(pod->kubelet->client, &kube_pods, pod->namespace, pod->name, &other, NULL) &&
        strcmp(kube_uid(other), pod->uid) != 0 && !suspicion_is_fenced(other))
        find_lost_twin(pod, other, &object);
}

int suspicion_find_absent(struct kubelet_pod *pod, const json_t *other)
{
    json_auto_t *removed = NULL;
    if (pod->suspicion.given_up)
        return ERR_NOT_FOUND;
    int rc = eviction_find_removed(pod->kubelet->client, pod->namespace, pod->uid, &removed, NULL);
    if (rc == ERR_NOT_FOUND)
        rc = find_lost_twin(pod, other, &removed);
    if (rc == ERR_NOT_FOUND)
        pod->suspicion.absent_us = 0;
    if (rc)
        return rc;
    pod_lock(pod);
    if (!pod->object)
        pod->object = json_incref(removed);
    pod_unlock(pod);
    if (!pod->suspicion.absent_us)
        pod->suspicion.absent_us = clock_mono_us();
    return 0;
}

/* ---- a turn ---- */

/* A claim that is gone was deleted, and with it what the pod would return to. */
static enum replica_verdict verdict_on(const struct turn *turn)
{
    struct kubelet *k = turn->pod->kubelet;
    json_auto_t *kept = json_array();
    int rc = pod_kept_volumes(k->client, turn->object, kept, NULL);
    enum replica_verdict verdict = !rc                   ? REPLICA_STAYS
                                   : rc == ERR_NOT_FOUND ? REPLICA_SET_ASIDE
                                                         : REPLICA_UNDECIDED;
    for (size_t i = 0; i < json_array_size(kept); i++) {
        enum replica_verdict one = replica_verdict(json_array_get(kept, i), k->node_name);
        verdict = one > verdict ? one : verdict;
    }
    return verdict;
}

static struct suspicion_view view_of(const struct turn *turn)
{
    const struct kubelet_pod *pod = turn->pod;
    int64_t absent_us = pod->suspicion.absent_us;
    struct suspicion_view view = {.absent = absent_us != 0,
                                  .succeeded = restart_policy_of(turn->object) != POD_RESTART_ALWAYS,
                                  .verdict = verdict_on(turn),
                                  .held_us = absent_us ? clock_mono_us() - absent_us : 0};
    for (size_t i = 0; i < pod->container_count; i++) {
        const struct kubelet_container *c = pod->containers[i];
        view.running |= c->now.state == POD_STATE_RUNNING;
        if (c->kind == POD_CONTAINER_APP)
            view.succeeded &= c->now.state == POD_STATE_EXITED && c->now.exit_code == 0;
    }
    view.waiting = !view.running && pod->sandbox == POD_SANDBOX_READY;
    view.unstarted = pod->sandbox == POD_SANDBOX_NONE && suspicion_spares_unstarted(turn->object);
    view.stopping = pod->suspicion.given_up || pod->suspicion.deleted || pod->end_reason || pod->removed ||
                    (pod->ended && !view.succeeded);
    return view;
}

static void hold(struct turn *turn)
{
    turn->held = true;
    turn_wake(turn, clock_wall_us() + LOOK_AGAIN_US);
}

static void give_up(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    pod->suspicion.given_up = true;
    if (!pod->suspicion.absent_us)
        return;
    pod_lock(pod);
    turn->gone = pod->gone = pod->gone || pod->vanish_due_us; /* else the watch has just brought it back */
    pod->vanish_due_us = 0;
    pod_unlock(pod);
}

static void take_back(struct turn *turn, bool restores)
{
    struct kubelet_pod *pod = turn->pod;
    json_t *answer = NULL;
    struct err err;
    int rc =
        (restores ? eviction_restore : eviction_revoke)(pod->kubelet->client, turn->object, &answer, &err);
    if (rc && rc != ERR_NOT_FOUND && !pod->suspicion.reported)
        log_warn("kubelet", "cannot revoke the eviction of %s/%s: %s", pod->namespace, pod->name,
                 err.message);
    if (rc == ERR_GONE) {
        give_up(turn);
    } else if (rc) {
        pod->suspicion.reported = rc != ERR_NOT_FOUND;
        hold(turn);
    } else {
        json_decref(turn->object);
        turn->object = answer;
        pod->suspicion.absent_us = 0;
        pod->suspicion.twin = false;
        if (!kube_deleting(answer) && !pod->suspicion.revoked)
            event_record(pod->kubelet->events, answer, EVENT_NORMAL, "EvictionRevoked",
                         "Node %s is reachable again and still has the pod", pod->kubelet->node_name);
        pod->suspicion.revoked = true;
    }
}

/* By the API: the last version that the watch showed may be that of a deletion. */
static bool is_final(const struct kubelet_pod *pod)
{
    struct client *client = pod->kubelet->client;
    json_auto_t *object = NULL;
    return !client_get_lean(client, &kube_pods, pod->namespace, pod->name, &object, NULL) &&
           !strcmp(kube_uid(object), pod->uid) && client_is_final(client, object);
}

/* With a quorum, a creation that is not final yet is about to be. No merge takes one back that is: if that
 * object vanishes without a record, somebody has deleted it. */
static bool is_created_apart(const struct turn *turn)
{
    const struct kubelet_pod *pod = turn->pod;
    struct partition_view view;
    if (!kube_controller(turn->object) || !(needs_volumes(turn->object) || unreachable_matters(turn->object)))
        return false;
    client_partition(pod->kubelet->client, NULL, &view);
    if (pod->suspicion.created_apart)
        return !view.quorum || !is_final(pod);
    return !view.quorum && client_created_on_this_side(pod->kubelet->client, turn->object);
}

static void follow_creation(struct turn *turn)
{
    struct kubelet_pod *pod = turn->pod;
    bool was_apart = pod->suspicion.created_apart;
    pod->suspicion.created_apart = is_created_apart(turn);
    bool restorable = pod->suspicion.created_apart && !pod->ended && !turn_deleting(turn);
    if (restorable)
        turn_wake(turn, clock_wall_us() + FINAL_LOOK_US);
    if (restorable && pod->sandbox == POD_SANDBOX_READY)
        copy_write(pod, turn->object);
    else if (was_apart)
        copy_remove(pod);
}

void suspicion_resolve(struct turn *turn)
{
    struct pod_suspicion *s = &turn->pod->suspicion;
    follow_creation(turn);
    bool suspected = !turn->gone && (s->absent_us || pod_evicted_as_unreachable(turn->object));
    if (suspected) {
        const struct suspicion_view view = view_of(turn);
        enum suspicion_step step = suspicion_decide(&view);
        if (step == SUSPICION_STOP)
            give_up(turn);
        else if (step == SUSPICION_HOLD)
            hold(turn);
        else
            take_back(turn, step == SUSPICION_RESTORE);
    } else {
        *s = (struct pod_suspicion){.created_apart = s->created_apart,
                                    .twin = s->twin && kubelet_pod_has_vanished(turn->pod),
                                    .given_up = turn->gone && s->given_up,
                                    .deleted = turn_deleting(turn)};
    }
}

static bool may_be_surplus(struct kubelet_pod *pod, const json_t *object)
{
    struct partition_view view;
    if (clock_wall_us() >= suspicion_start_us(object, pod->start_us) || clock_wall_us() < pod->start_us)
        return false;
    client_partition(pod->kubelet->client, NULL, &view);
    return view.members > 1;
}

bool suspicion_blocks(struct kubelet_pod *pod, const json_t *object)
{
    struct kubelet *k = pod->kubelet;
    bool blocked = false;
    if (pod->sandbox_id)
        return false;
    if ((!pod->move && kubelet_pod_has_vanished(pod)) || may_be_surplus(pod, object))
        return true;
    kubelet_lock(k);
    for (struct kubelet_pod *other = k->pods; other && !blocked; other = other->next) {
        if (!kubelet_pod_is_namesake(pod, other) || other->sandbox != POD_SANDBOX_READY)
            continue;
        pod_lock(other);
        blocked = !other->gone && (other->vanish_due_us || !other->object);
        pod_unlock(other);
    }
    kubelet_unlock(k);
    return blocked;
}
