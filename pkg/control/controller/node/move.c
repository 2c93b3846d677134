/*
 * The live migration controller: assigns nodes to a pod's Moves, one at a time, points the pod at the active
 * Move, and deletes Moves that finished long ago. The two kubelets do the rest. Keys: pods.
 */
#include "controller/manager_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "controller/node/move_plan.h"
#include "helpers/move_policy.h"
#include "object/condition.h"

#include <string.h>

#define NEXT_TURN "next turn" /* a key that leads to those of Moves which need wait no more */

static bool is_next_turn(const char *key)
{
    return !strcmp(key, NEXT_TURN);
}

static void add_pod_of(struct controller *self, const json_t *move)
{
    mem_auto char *key = mem_printf("%s/%s", kube_namespace(move), json_str_or_empty(move, "spec", "pod"));
    controller_add(self, key);
}

static void move_event(struct controller *self, const struct watched *kind, enum client_event event,
                       const json_t *object)
{
    if (kind == self->own) {
        add_pod_of(self, object);
        if (move_takes_turns(object) && (event == CLIENT_DELETED || move_ended(object)))
            controller_add(self, NEXT_TURN);
    } else if (kind->id == KIND_POD && kube_condition(object, MOVE_CONDITION)) {
        controller_add_object(self, object);
    }
}

static int place(struct controller *self, json_t *move, const json_t *pod, int64_t now_us, struct err *err)
{
    json_auto_t *nodes = NULL, *namespaces = NULL, *pods = NULL, *moves = NULL, *policies = NULL;
    struct err refusal;
    if (client_list(self->client, &kube_nodes, NULL, NULL, NULL, &nodes, err) ||
        client_list(self->client, &kube_namespaces, NULL, NULL, NULL, &namespaces, err) ||
        client_list(self->client, &kube_pods, NULL, NULL, NULL, &pods, err) ||
        client_list(self->client, &kube_move_policies, kube_namespace(pod), NULL, NULL, &policies, err) ||
        client_list(self->client, &kube_moves, NULL, NULL, "status.phase!=Succeeded", &moves, err))
        return err->code;
    struct sched_claims *claims;
    int rc = sched_claims_read(&claims, self->client, pod, err);
    if (!rc && claims && claims->limits)
        rc = sched_claims_read_mounted(claims, self->client, err);
    if (!rc && move_place(move, pod, &(struct move_cluster){nodes, namespaces, pods, moves, policies, claims},
                          &refusal))
        move_end(json_at(move, "status"), refusal.message, now_us);
    sched_claims_free(claims);
    return rc ?: client_update(self->client, &kube_moves, "status", move, NULL, err);
}

static int expire(struct controller *self, const json_t *move, const json_t *moves, int64_t now_us,
                  int64_t *due_us, struct err *err)
{
    *due_us = kube_time(json_str(move, "status", "completionTime")) + MOVE_KEPT_US;
    if ((now_us < *due_us && !move_outnumbered(moves, move)) || kube_deleting(move))
        return 0;
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(move));
    return client_delete(self->client, &kube_moves, kube_namespace(move), kube_name(move), options, err);
}

static int sync_move(struct controller *self, json_t *move, const json_t *first, const json_t *pod,
                     int64_t now_us, int64_t *due_us, struct err *err)
{
    const char *failure = move_hopeless(move, first, pod, now_us, due_us);
    if (!failure)
        return json_at(move, "status", "to") ? 0 : place(self, move, pod, now_us, err);
    move_end(json_object_ensure(move, "status"), failure, now_us);
    return client_update(self->client, &kube_moves, "status", move, NULL, err);
}

static int list_drained(struct controller *self, json_t **moves, struct err *err)
{
    return client_list(self->client, &kube_moves, NULL, MOVE_EVICTED,
                       "status.phase!=Succeeded,status.phase!=Failed", moves, err);
}

static int call_next(struct controller *self, int64_t now_us, struct err *err)
{
    json_auto_t *moves = NULL;
    int rc = list_drained(self, &moves, err);
    for (size_t i = 0; i < json_array_size(moves); i++)
        if (!move_wait_us(moves, kube_uid(json_array_get(moves, i)), now_us))
            add_pod_of(self, json_array_get(moves, i));
    return rc;
}

/* This makes the pod's node begin, so it waits for the Move's turn. move NULL: at none. */
static int point(struct controller *self, const struct sync_in *in, const json_t *pod, const json_t *move,
                 int64_t *again_us, struct err *err)
{
    mem_auto char *message = move ? move_pointer(move) : NULL;
    if (!strcmp(json_str_or_empty(kube_condition(pod, MOVE_CONDITION), "message"), message ?: ""))
        return 0;
    json_auto_t *drained = NULL;
    if (move && move_takes_turns(move) && list_drained(self, &drained, err))
        return err->code;
    int64_t wait_us = drained ? move_wait_us(drained, kube_uid(move), in->now_us) : 0;
    if (wait_us) {
        *again_us = wait_us;
        return 0;
    }
    json_t *condition = move ? condition_new(NULL, &(struct condition){MOVE_CONDITION, true, NULL, message},
                                             kube_created(move))
                             : json_pack("{ss ss}", "type", MOVE_CONDITION, "$patch", "delete");
    json_auto_t *patch =
        json_pack("{s{ss} s{s[o]}}", "metadata", "uid", kube_uid(pod), "status", "conditions", condition);
    return client_patch(self->client, &kube_pods, "status", kube_namespace(pod), kube_name(pod),
                        CLIENT_PATCH_STRATEGIC, patch, NULL, err);
}

static int move_sync(struct controller *self, const struct sync_in *in, int64_t *again_us, struct err *err)
{
    if (is_next_turn(in->key))
        return call_next(self, in->now_us, err);
    mem_auto char *key = mem_strdup(in->key);
    const char *namespace, *name;
    kube_key_split(key, &namespace, &name);
    mem_auto char *selector = mem_printf("spec.pod=%s", name);
    json_auto_t *moves = NULL, *pod = NULL;
    if (client_list(self->client, &kube_moves, namespace, NULL, selector, &moves, err) ||
        (client_get(self->client, &kube_pods, namespace, name, &pod, err) && err->code != ERR_NOT_FOUND))
        return err->code;
    const json_t *first = move_first(moves);
    for (size_t i = 0; i < json_array_size(moves); i++) {
        int64_t due_us;
        json_t *move = json_array_get(moves, i);
        if (move_ended(move) ? expire(self, move, moves, in->now_us, &due_us, err)
                             : sync_move(self, move, first, pod, in->now_us, &due_us, err))
            return err->code;
        if (due_us > in->now_us && (!*again_us || due_us - in->now_us < *again_us))
            *again_us = due_us - in->now_us;
    }
    return pod ? point(self, in, pod, move_first(moves), again_us, err) : 0;
}

const struct controller_type move_controller = {
    .name = "move",
    .account = "move-controller",
    .size = sizeof(struct controller),
    .kind = &kube_moves,
    .keys = &kube_pods,
    .event = move_event,
    .sync = move_sync,
    .shared = is_next_turn,
};
