/*
 * The same rollout on both sides creates two ReplicaSets of one name, and only the winning side's stays. The
 * garbage collector would delete the pods of the other one, although they may be the only ones that run. So
 * they go to the ReplicaSet that stays, which removes the surplus by its own ranking. See replayer_pass.h.
 */
#include "merge/replayer_pass.h"

#include "base/log.h"
#include "client/kube.h"
#include "merge/replayer_draft.h"
#include "request/local.h"

#include <string.h>

#define TRIES_MAX 3

static bool was_created_on_branch(const struct merge_plan *plan, const char *uid)
{
    for (uint32_t i = 0; i < plan->life_count; i++)
        if (!strcmp(plan->lives[i].uid, uid))
            return plan->lives[i].creation != MERGE_NONE;
    return false;
}

static const json_t *template_hash(const json_t *object)
{
    return json_at(object, "metadata", "labels", "pod-template-hash");
}

/* Returns whether it has changed the pod. */
static bool change_owner(struct pass *pass, json_t *pod)
{
    json_t *reference = (json_t *)kube_controller(pod);
    if (!reference || !template_hash(pod) || kube_deleting(pod))
        return false;
    const char *uid = json_str_or_empty(reference, "uid");
    const struct resource_key key = {kube_replicasets.group, kube_replicasets.resource, kube_namespace(pod),
                                     json_str_or_empty(reference, "name")};
    json_auto_t *owner = orphan_read_object(pass->o->server, &key);
    if (!owner || !strcmp(kube_uid(owner), uid) || kube_deleting(owner) ||
        !json_equal(template_hash(owner), template_hash(pod)) || !was_created_on_branch(&pass->plan, uid))
        return false;
    json_set_str(reference, "uid", kube_uid(owner));
    return true;
}

static int update(struct api_server *server, const json_t *pod, struct err *err)
{
    static const char *const groups[] = {"system:masters"};
    const struct client_request request = {.verb = CLIENT_UPDATE,
                                           .resource = kube_pods,
                                           .namespace = kube_namespace(pod),
                                           .name = kube_name(pod),
                                           .body = pod,
                                           .in_switch = CLIENT_GO_ON};
    struct client *client = api_local_client(server, ORPHAN_API_SERVER, groups, 1);
    int rc = client_do(client, &request, NULL, err);
    api_local_client_free(client);
    return rc;
}

void pass_keep_owned(struct pass *pass, const struct merge_step *step)
{
    const struct merge_object *object = &pass->plan.objects[step->outputs[0].object];
    if (step->role != MERGE_REPLAY || object->class != MERGE_POD || step->outputs[0].input)
        return;
    struct err err;
    int rc = ERR_CONFLICT;
    for (int tries = 0; rc == ERR_CONFLICT && tries < TRIES_MAX; tries++) {
        json_auto_t *pod = orphan_read_object(pass->o->server, &object->key);
        rc = change_owner(pass, pod) ? update(pass->o->server, pod, &err) : 0;
    }
    if (rc && rc != ERR_NOT_FOUND)
        log_warn("replay", "cannot give the pod %s/%s to the ReplicaSet that stays: %s",
                 object->key.namespace, object->key.name, err.message);
}
