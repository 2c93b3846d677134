/*
 * Reports a live migration to the API. The node that has the pod in the end reports the result, and binds the
 * pod.
 */
#include "migration/move_internal.h"

#include "base/log.h"

/* In the same write as the pod's new node. The volumes' own nodes do the rest (replication/kept_plan.h). */
static void name_volumes(const struct pod_move *move, json_t *metadata)
{
    const json_t *paths = json_at(move->record, "follow") ?: json_at(move->heard, "follow");
    buf_auto struct buf names = BUF_INIT;
    for (size_t i = 0; i < json_array_size(paths); i++)
        buf_printf(&names, "%s%s", i ? "," : "", basename(json_or_empty_(json_array_get(paths, i))));
    if (names.len)
        json_set_str(json_object_ensure(metadata, "annotations"), MOVE_BRINGS, names.data);
}

int move_bind(struct kubelet_pod *pod, const char *node, struct err *err)
{
    json_auto_t *binding =
        json_pack("{ss ss s{ss ss} s{ss ss}}", "apiVersion", "v1", "kind", "Binding", "metadata", "name",
                  pod->name, "uid", pod->uid, "target", "kind", "Node", "name", node);
    if (move_keeps(pod))
        json_set_str(json_object_ensure(json_at(binding, "metadata"), "labels"), MOVE_CONNECTIONS, "Keep");
    name_volumes(pod->move, json_at(binding, "metadata"));
    const struct client_request request = {.verb = CLIENT_CREATE,
                                           .resource = kube_pods,
                                           .subresource = "binding",
                                           .namespace = pod->namespace,
                                           .name = pod->name,
                                           .body = binding};
    return client_do(pod->kubelet->moves->client, &request, NULL, err);
}

static bool is_recorded(const struct kubelet_pod *pod, const json_t *move)
{
    return pod->move && !strcmp(kube_uid(move), json_str_or_empty(pod->move->record, "moveUID"));
}

static int write_status(struct kubelet_pod *pod, struct err *err)
{
    const json_t *record = pod->move->record;
    json_auto_t *patch = json_pack("{s{ss} sO}", "metadata", "uid", json_str_or_empty(record, "moveUID"),
                                   "status", move_status(pod));
    return client_patch(pod->kubelet->moves->client, &kube_moves, "status", pod->namespace,
                        json_str_or_empty(record, "move"), CLIENT_PATCH_MERGE, patch, NULL, err);
}

void move_tell_phase(struct kubelet_pod *pod, const char *phase)
{
    struct err err;
    if (!strcmp(json_str_or_empty(move_status(pod), "phase"), phase))
        return;
    json_set_str(move_status(pod), "phase", phase);
    write_status(pod, &err); /* nothing depends on it */
}

bool move_called_off(struct kubelet_pod *pod)
{
    json_auto_t *move = NULL;
    struct err err;
    int rc = client_get(pod->kubelet->moves->client, &kube_moves, pod->namespace,
                        json_str_or_empty(pod->move->record, "move"), &move, &err);
    return rc ? rc == ERR_NOT_FOUND : !is_recorded(pod, move) || kube_deleting(move) || move_ended(move);
}

static int tell_end(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    struct kubelet *k = pod->kubelet;
    json_t *status = move_status(pod);
    const char *other = json_str_or_empty(pod->move->record, "other");
    const char *reason = json_str(pod->move->record, "reason") ?: "the other node aborted the migration";
    bool arrived = !strcmp(json_str_or_empty(status, "to"), k->node_name);
    if (arrived && !json_at(status, "awayMillis") && pod->move->heard) { /* its containers had yet to start */
        json_set_int(status, "resumedMillis", (clock_mono_us() - pod->move->heard_us) / 1000);
        move_note_away(pod);
    }
    move_end(status, arrived ? NULL : reason, clock_wall_us());
    int rc = write_status(pod, err);
    if (!rc && arrived)
        event_record(k->events, object, EVENT_NORMAL, "Moved",
                     "Migrated from %s to %s in mode %s; open connections that were closed: %lld", other,
                     k->node_name, move_mode_name(move_mode(pod)),
                     (long long)json_int_or(0, status, "closedConnections"));
    else if (!rc)
        event_record(k->events, object, EVENT_WARNING, "FailedMove", "Not migrated to %s: %s", other, reason);
    return rc;
}

static int begin(struct kubelet_pod *pod, const json_t *move, struct err *err)
{
    const json_t *before = pod->move ? pod->move->record : NULL;
    json_auto_t *record = move_record_new(move, "to", move_side_of(before).attempt + 1);
    if (json_at(before, "containers"))
        json_object_set(record, "containers", json_at(before, "containers"));
    if (json_at(before, "guest"))
        json_object_set(record, "guest", json_at(before, "guest"));
    int rc = move_record_put(pod->kubelet->moves, pod->uid, record, MOVE_OFFERED, err);
    if (rc)
        return rc;
    move_release(pod);
    pod->move = mem_zalloc(sizeof(*pod->move));
    pod->move->record = json_incref(record);
    move_tell_phase(pod, "Preparing");
    pool_schedule(pod->kubelet->pool, &pod->task, 0);
    return 0;
}

/* The pod only points at a Move. What counts is that one's status, which users cannot write. */
static int follow(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    mem_auto char *name = move_of_pod(object);
    json_auto_t *move = NULL;
    if (!name)
        return 0;
    int rc = client_get(pod->kubelet->moves->client, &kube_moves, pod->namespace, name, &move, err);
    if (rc || move_ended(move))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    if (is_recorded(pod, move))
        return move_lacks_volumes(pod) ? 0 : tell_end(pod, object, err);
    return move_is_for(move, pod->uid, "from", pod->kubelet->node_name) ? begin(pod, move, err) : 0;
}

void move_notice(struct kubelet_pod *pod, const json_t *object, int64_t *due_us)
{
    struct kubelet *k = pod->kubelet;
    struct err err;
    if (!k->moves || (pod->move && move_side_of(pod->move->record).state != MOVE_HERE))
        return;
    bool astray = pod->move && strcmp(json_str_or_empty(object, "spec", "nodeName"), k->node_name) != 0;
    int rc = astray && !kube_deleting(object) ? move_bind(pod, k->node_name, &err) : 0;
    if (!rc)
        rc = follow(pod, object, &err);
    if (rc)
        log_warn("kubelet", "migrating %s/%s: %s", pod->namespace, pod->name, err.message);
    int64_t again_us = clock_wall_us() + 2 * MOVE_SECOND;
    if ((rc || astray) && again_us < *due_us)
        *due_us = again_us;
}
