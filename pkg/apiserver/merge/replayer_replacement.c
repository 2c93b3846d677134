/*
 * Keeps the replacement of a StatefulSet's pod whose node is still unreachable. A merge drops the removal of
 * the original, which then has the name, so the only pod that is known to run would be stopped. Instead the
 * original is removed again, with a record from which its node can restore it. See replayer_pass.h.
 */
#include "merge/replayer_pass.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "helpers/partition/eviction.h"
#include "object/storage.h"
#include "request/local.h"
#include "request/verbs_unreachable.h"

/* The version of the pod that a step and those that build on it end with; the caller's. NULL: unknown. */
static json_t *last_version(struct pass *pass, const struct merge_step *step, const struct resource_key *key)
{
    json_t *pod = NULL;
    while (step->next != MERGE_NONE)
        step = &pass->plan.steps[step->next];
    struct tx *tx = replayer_read(pass->o, step->number);
    for (size_t i = 0; tx && !pod && i < tx->output_count; i++)
        if (!key_compare(&tx->outputs[i].key, key))
            pod = orphan_content(pass->o->server, &tx->outputs[i]);
    tx_free(tx);
    return pod;
}

/* Such a removal also writes a record, unless somebody else had deleted the pod too. */
static bool was_removed_as_unreachable(struct pass *pass, const json_t *pod)
{
    const char *uid = kube_uid(pod);
    uint32_t life = bytemap_get(&pass->plan.by_uid, uid, strlen(uid));
    if (life == MERGE_NONE || pass->plan.lives[life].removal == MERGE_NONE)
        return false;
    struct tx *tx = replayer_read(pass->o, pass->plan.steps[pass->plan.lives[life].removal].number);
    bool removed = tx && unreachable_wrote(tx) && tx->output_count > 1;
    tx_free(tx);
    return removed;
}

static json_t *read_core(struct api_server *server, const char *resource, const char *namespace,
                         const char *name)
{
    return *name ? orphan_read_object(server, &(struct resource_key){"", resource, namespace, name}) : NULL;
}

/* Then the comparison of its replicas decides which pod stays. */
static bool has_replicated_volume(struct api_server *server, const json_t *pod)
{
    const json_t *sources = json_at(pod, "spec", "volumes");
    for (size_t i = 0; i < json_array_size(sources); i++) {
        bool own;
        mem_auto char *name = storage_pod_claim(pod, json_array_get(sources, i), &own);
        json_auto_t *claim = read_core(server, "persistentvolumeclaims", kube_namespace(pod), name ?: "");
        json_auto_t *volume =
            read_core(server, "persistentvolumes", "", json_str_or_empty(claim, "spec", "volumeName"));
        if (volume && storage_is_kept(volume))
            return true;
    }
    return false;
}

/* Members connect one by one, so the winning branch has to have lost the node, too. */
static bool is_unreachable(struct api_server *server, struct client *client, const char *name)
{
    json_auto_t *node = read_core(server, "nodes", "", name);
    return !strcmp(kube_condition_status(node, "Ready"), "Unknown") &&
           client_liveness(client, name) == CLIENT_DOWN;
}

/* As eviction_remove, but a switch may be waiting for this thread. */
static void remove_original(struct client *client, const json_t *pod)
{
    json_auto_t *options =
        json_pack("{si s{ss}}", "gracePeriodSeconds", 0, "preconditions", "uid", kube_uid(pod));
    const struct client_request request = {.verb = CLIENT_DELETE,
                                           .resource = kube_pods,
                                           .namespace = kube_namespace(pod),
                                           .name = kube_name(pod),
                                           .body = options,
                                           .field_manager = EVICTION_MANAGER_REMOVE,
                                           .in_switch = CLIENT_GO_ON};
    struct err err = {0};
    int rc = client_do(client, &request, NULL, &err);
    if (rc && rc != ERR_NOT_FOUND && rc != ERR_CONFLICT)
        log_warn("replay", "cannot keep the replacement of pod %s/%s: %s", kube_namespace(pod),
                 kube_name(pod), err.message);
}

/* A finalizer would keep the name taken. */
static bool may_give_way(struct pass *pass, const json_t *original)
{
    return !deletion_is_irrevocable(original) && !kube_pod_terminal(original) &&
           !json_array_size(json_at(original, "metadata", "finalizers")) &&
           was_removed_as_unreachable(pass, original) && !has_replicated_volume(pass->o->server, original);
}

static bool runs_in_place_of(const json_t *pod, const json_t *original)
{
    const char *owner = json_str(kube_controller(original), "uid");
    return owner && kube_controlled_by(pod, owner) && !kube_deleting(pod) &&
           !strcmp(json_str_or_empty(pod, "status", "phase"), "Running");
}

void pass_keep_replacement(struct pass *pass, const struct merge_step *step)
{
    static const char *const groups[] = {"system:masters"};
    struct api_server *server = pass->o->server;
    const struct merge_object *object = &pass->plan.objects[step->outputs[0].object];
    if (step->role != MERGE_REPLAY || object->class != MERGE_POD || step->replaces == MERGE_NONE ||
        replayer_is_included(pass->o, step->id) || !replayer_await_branch(pass->o))
        return;
    json_auto_t *original = orphan_read_object(server, &object->key);
    if (!original || !may_give_way(pass, original))
        return;
    json_auto_t *replacement = last_version(pass, step, &object->key);
    if (!runs_in_place_of(replacement, original))
        return;
    struct client *client = api_local_client(server, ORPHAN_API_SERVER, groups, 1);
    if (is_unreachable(server, client, json_str_or_empty(original, "spec", "nodeName")))
        remove_original(client, original);
    api_local_client_free(client);
}
