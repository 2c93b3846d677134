/* What the two nodes of a move ask each other: how far the other is, and for what the source has saved. */
#include "kubelet/move_internal.h"

#include "blob/neighbours.h"
#include "pack/pack.h"

#define SERVICE_STATE "move"
#define SERVICE_FOLDERS "move-folders"
#define PATIENCE_S 5
#define FOLDERS_PATIENCE_S 30
#define OFFER_PAUSE_MS 20

/* ---- how far the other is ---- */

/* Whether all that an earlier stay of the pod has left is gone. */
static bool has_room(struct kubelet *k, const char *uid)
{
    pthread_mutex_lock(&k->lock);
    bool room = k->synced && !k->stopping && !kubelet_pod_find(k, uid);
    pthread_mutex_unlock(&k->lock);
    return room;
}

/* The offer only names a Move: what it is about, this node reads in its own chain. False: not yet. */
static bool take_offer(struct moves *moves, const char *uid, const json_t *offer)
{
    struct kubelet *k = moves->kubelet;
    json_auto_t *before = move_record_get(moves, uid), *move = NULL;
    int64_t attempt = json_int_or(0, offer, "attempt");
    struct err err;
    if (move_side_of(before).attempt >= attempt)
        return true;
    if (!move_accepts(move_side_of(before), attempt) || !has_room(k, uid) ||
        client_get(moves->client, &kube_moves, json_str_or_empty(offer, "namespace"),
                   json_str_or_empty(offer, "move"), &move, &err) ||
        !move_is_for(move, uid, "to", k->node_name))
        return false;
    json_auto_t *record = move_record_new(move, "from", attempt);
    if (move_record_put(moves, uid, record, MOVE_PREPARING, &err))
        return false;
    pthread_mutex_lock(&k->lock);
    struct kubelet_pod *pod =
        kubelet_pod_find(k, uid) ?: kubelet_pod_add(k, uid, kube_namespace(move), json_str(record, "pod"));
    pool_schedule(k->pool, &pod->task, 0);
    pthread_mutex_unlock(&k->lock);
    return true;
}

static int consider_offer(struct moves *moves, const char *uid, const json_t *offer, struct sink answer,
                          struct err *err)
{
    if (!*uid || strpbrk(uid, "./"))
        return err_set(err, ERR_BAD_REQUEST, "that is no uid of a pod");
    for (int waited_ms = 0; waited_ms < 1000; waited_ms += OFFER_PAUSE_MS) {
        pthread_mutex_lock(&moves->offer_lock);
        bool taken = take_offer(moves, uid, offer);
        pthread_mutex_unlock(&moves->offer_lock);
        if (taken)
            return 0;
        if (neighbours_linger(answer, OFFER_PAUSE_MS, err))
            return err->code;
    }
    return err_set(err, ERR_UNAVAILABLE, "this node cannot take the pod yet");
}

static int answer_state(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    const char *uid = json_str_or_empty(question, "uid");
    const json_t *offer = json_at(question, "offer");
    if (offer && consider_offer(arg, uid, offer, answer, err))
        return err->code;
    json_auto_t *record = move_record_await(arg, uid, move_side_of(question)) ?: json_object();
    json_set_int(record, "now", clock_wall_us());
    return neighbours_write_json(answer, record, err);
}

/* With what is known of the other node. */
static json_t *question_about(const struct kubelet_pod *pod)
{
    const json_t *heard = pod->move->heard;
    return json_pack("{ss sO* sO*}", "uid", pod->uid, "state", json_at(heard, "state"), "attempt",
                     json_at(heard, "attempt"));
}

int move_listen(struct kubelet_pod *pod, struct err *err)
{
    struct pod_move *move = pod->move;
    json_auto_t *question = question_about(pod);
    json_t *answer = NULL;
    if (move_side_of(move->record).state == MOVE_OFFERED)
        json_object_set(question, "offer", move->record);
    int rc = neighbours_ask_json(pod->kubelet->moves->neighbours, json_str_or_empty(move->record, "other"),
                                 SERVICE_STATE, question, PATIENCE_S, &answer, err);
    if (rc)
        return rc;
    json_decref(move->heard);
    move->heard = answer;
    move->heard_us = clock_mono_us();
    return 0;
}

/* ---- what was saved ---- */

/* The pod may go on meanwhile, and change its files. Then it is never given, and they are of no use. */
static int answer_folders(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    json_auto_t *record = move_record_get(arg, json_str_or_empty(question, "uid"));
    const json_t *folders = json_at(record, "folders");
    struct move_side own = move_side_of(record), asked = move_side_of(question);
    if ((own.state != MOVE_SAVED && own.state != MOVE_AHEAD) || own.state != asked.state ||
        own.attempt != asked.attempt)
        return err_set(err, ERR_GONE, "the source has taken the pod back");
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(folders); i++)
        rc = pack_folder(json_string_value(json_array_get(folders, i)), answer,
                         &(struct pack_options){.compress = true}, err);
    return rc;
}

static int no_room(struct err *err)
{
    return err_set(err, ERR_IO, "no room to take the pod's files and leave %d %% of the disk free",
                   ROOM_SPARE_PERCENT);
}

/* In mode Files the layers are unpacked after the handover, when there is no way back. Kept volumes come
 * then, too, each as a copy and as a directory. */
static int reserve_unpacking(struct kubelet_pod *pod, struct err *err)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < pod->container_count; i++)
        bytes += move_layer_bytes(pod->containers[i]);
    uint64_t volumes = 2 * (uint64_t)json_int_or(0, pod->move->heard, "followBytes");
    if (volumes && room_lacking(pod->kubelet->data_dir, bytes + volumes))
        return no_room(err);
    return room_reserve(&pod->move->room, pod->kubelet->data_dir, bytes) ? no_room(err) : 0;
}

struct meter {
    const struct kubelet *kubelet;
    struct source from;
    int64_t bytes, deadline_us;
};

static int read_metered(void *arg, void *out, size_t len, struct err *err)
{
    struct meter *meter = arg;
    if (clock_wall_us() > meter->deadline_us)
        return err_set(err, ERR_TIMEOUT, MOVE_LATE);
    if (len > sizeof(uint64_t) && room_lacking(meter->kubelet->data_dir, len)) /* not for each number */
        return no_room(err);
    meter->bytes += (int64_t)len;
    return meter->from.read(meter->from.arg, out, len, err);
}

/* Those that the source has in the state in which it was last heard. counter: a member of the status. */
static int fetch_folders(struct kubelet_pod *pod, const json_t *folders, const char *counter, struct err *err)
{
    struct pod_move *move = pod->move;
    json_auto_t *question = question_about(pod);
    struct neighbours_call *call = NULL;
    if (neighbours_ask(pod->kubelet->moves->neighbours, json_str_or_empty(move->record, "other"),
                       SERVICE_FOLDERS, question, FOLDERS_PATIENCE_S, &call, err))
        return err->code;
    struct meter meter = {pod->kubelet, neighbours_source(call), 0, json_int_or(0, move->record, "deadline")};
    int rc = 0;
    for (size_t i = 0; !rc && i < json_array_size(folders); i++)
        rc = pack_unpack(json_string_value(json_array_get(folders, i)), (struct source){read_metered, &meter},
                         &(struct pack_options){.durable = move_mode(pod) == MOVE_FILES}, err);
    if (!rc)
        rc = neighbours_finish(call, err);
    neighbours_hang_up(call);
    json_set_int(move_status(pod), counter, meter.bytes);
    return rc;
}

int move_fetch_ahead(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    json_auto_t *folders = json_array();
    (void)object;
    int rc = move_add_memory(pod, "ahead", folders, err) ?: fetch_folders(pod, folders, "bytesAhead", err);
    return rc ? err_wrap(err, "fetch the pod's memory ahead") : 0;
}

int move_fetch(struct kubelet_pod *pod, const json_t *object, struct err *err)
{
    struct pod_move *move = pod->move;
    json_auto_t *folders = NULL;
    int64_t began_us = clock_mono_us();
    if (move_folders(pod, object, &folders, err))
        return err->code;
    int rc = fetch_folders(pod, folders, "bytes", err) ?: reserve_unpacking(pod, err);
    json_object_set(move->record, "ahead", json_object_ensure(move->heard, "ahead"));
    json_object_set(move->record, "containers", json_object_ensure(move->heard, "containers"));
    json_object_update_missing(move_status(pod), json_at(move->heard, "status"));
    json_set_int(move_status(pod), "sentMillis", (clock_mono_us() - began_us) / 1000);
    return rc ? err_wrap(err, "fetch the pod's state") : 0;
}

void move_serve(struct moves *moves)
{
    neighbours_serve(moves->neighbours, SERVICE_STATE, answer_state, moves);
    neighbours_serve(moves->neighbours, SERVICE_FOLDERS, answer_folders, moves);
}

void move_withdraw(struct moves *moves)
{
    neighbours_withdraw(moves->neighbours, SERVICE_STATE);
    neighbours_withdraw(moves->neighbours, SERVICE_FOLDERS);
}
