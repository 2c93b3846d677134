/* The requests by which the two nodes of a live migration query each other's progress. */
#include "migration/move_internal.h"

#include "blob/peer_rpc.h"

#define PATIENCE_S 5
#define OFFER_PAUSE_MS 20

/* Whether all that an earlier stay of the pod has left is gone. */
static bool has_room(struct kubelet *k, const char *uid)
{
    kubelet_lock(k);
    bool room = k->synced && !k->stopping && !kubelet_pod_find(k, uid);
    kubelet_unlock(k);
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
    kubelet_lock(k);
    struct kubelet_pod *pod =
        kubelet_pod_find(k, uid) ?: kubelet_pod_add(k, uid, kube_namespace(move), json_str(record, "pod"));
    pool_schedule(k->pool, &pod->task, 0);
    kubelet_unlock(k);
    return true;
}

static int consider_offer(struct moves *moves, const char *uid, const json_t *offer, struct sink answer,
                          struct err *err)
{
    if (!*uid || strpbrk(uid, "./"))
        return err_set(err, ERR_BAD_REQUEST, "invalid pod uid");
    for (int waited_ms = 0; waited_ms < 1000; waited_ms += OFFER_PAUSE_MS) {
        pthread_mutex_lock(&moves->offer_lock);
        bool taken = take_offer(moves, uid, offer);
        pthread_mutex_unlock(&moves->offer_lock);
        if (taken)
            return 0;
        if (peer_rpc_linger(answer, OFFER_PAUSE_MS, err))
            return err->code;
    }
    return err_set(err, ERR_UNAVAILABLE, "this node cannot accept the pod yet");
}

static int answer_state(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    const char *uid = json_str_or_empty(question, "uid");
    const json_t *offer = json_at(question, "offer");
    if (offer && consider_offer(arg, uid, offer, answer, err))
        return err->code;
    json_auto_t *record = move_record_await(arg, uid, move_side_of(question)) ?: json_object();
    json_set_int(record, "now", clock_wall_us());
    return peer_rpc_write_json(answer, record, err);
}

/* With what is known of the other node. */
static json_t *question_about(const struct kubelet_pod *pod)
{
    const json_t *heard = pod->move->heard;
    return json_pack("{ss sO* sO*}", "uid", pod->uid, "state", json_at(heard, "state"), "attempt",
                     json_at(heard, "attempt"));
}

int move_ask(struct kubelet_pod *pod, const char *service, int patience_s, struct peer_rpc_call **out,
             struct err *err)
{
    json_auto_t *question = question_about(pod);
    return peer_rpc_ask(pod->kubelet->moves->neighbours, json_str_or_empty(pod->move->record, "other"),
                        service, question, patience_s, out, err);
}

void move_hear(struct kubelet_pod *pod, json_t *record)
{
    json_decref(pod->move->heard);
    pod->move->heard = record;
    pod->move->heard_us = clock_mono_us();
}

static int ask_state(struct kubelet_pod *pod, const json_t *question, struct err *err)
{
    json_t *answer = NULL;
    int rc = peer_rpc_ask_json(pod->kubelet->moves->neighbours, json_str_or_empty(pod->move->record, "other"),
                               MOVE_SERVICE_STATE, question, PATIENCE_S, &answer, err);
    if (!rc)
        move_hear(pod, answer);
    return rc;
}

int move_listen(struct kubelet_pod *pod, struct err *err)
{
    json_auto_t *question = question_about(pod);
    if (move_side_of(pod->move->record).state == MOVE_OFFERED)
        json_object_set(question, "offer", pod->move->record);
    return ask_state(pod, question, err);
}

int move_reach(struct kubelet_pod *pod, struct err *err)
{
    json_auto_t *question = json_pack("{ss}", "uid", pod->uid);
    return ask_state(pod, question, err);
}

void move_serve(struct moves *moves)
{
    peer_rpc_serve(moves->neighbours, MOVE_SERVICE_STATE, answer_state, moves);
    peer_rpc_serve(moves->neighbours, MOVE_SERVICE_FOLDERS, move_answer_folders, moves);
    peer_rpc_serve(moves->neighbours, MOVE_SERVICE_STREAM, move_answer_stream, moves);
}

void move_withdraw(struct moves *moves)
{
    peer_rpc_withdraw(moves->neighbours, MOVE_SERVICE_STATE);
    peer_rpc_withdraw(moves->neighbours, MOVE_SERVICE_FOLDERS);
    peer_rpc_withdraw(moves->neighbours, MOVE_SERVICE_STREAM);
}
