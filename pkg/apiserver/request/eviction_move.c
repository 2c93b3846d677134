/* See eviction_move.h. */
#include "request/eviction_move.h"

#include "admission/admission.h"
#include "base/mem.h"
#include "client/kube.h"
#include "helpers/move_policy.h"
#include "helpers/sleep.h"
#include "object/registry.h"
#include "request/verbs.h"

#define AGAIN_US INT64_C(30000000) /* after a move that has failed */

static const struct schema_kind *moves(void)
{
    return registry_by_resource(kube_moves.group, kube_moves.version, kube_moves.resource);
}

static bool is_cordoned(struct api_call *call, const char *name)
{
    json_auto_t *node = admission_move_node(call, name);
    return json_bool_at(node, "spec", "unschedulable");
}

static int stays(struct api_call *call, const char *why)
{
    return err_set(
        &call->err, ERR_TOO_MANY, "Cannot migrate the pod: %s. Remove its %s to evict it instead.", why,
        kube_annotation(call->live, MOVE_ANNOTATION) ? "annotation " MOVE_ANNOTATION : "MovePolicy");
}

/* What a Move of the pod has to say to an eviction; 0: nothing. */
static int judge(struct api_call *call, const json_t *move, bool cordoned)
{
    const json_t *status = json_at(move, "status");
    const char *from = json_str_or_empty(status, "from");
    if (!move_ended(move)) {
        call->retry_after_s = 1;
        return err_set(&call->err, ERR_TOO_MANY, "The pod is being migrated by the Move %s.",
                       kube_name(move));
    }
    bool recent = call->now_us < kube_time(json_str(status, "completionTime")) + AGAIN_US;
    if (!strcmp(json_str_or_empty(status, "phase"), "Failed"))
        return cordoned && recent && kube_label(move, MOVE_EVICTED)
                   ? stays(call, json_str_or_empty(status, "reason"))
                   : 0;
    if (cordoned || !(recent || is_cordoned(call, from)))
        return 0;
    return err_set(&call->err, ERR_NOT_FOUND, "pod %s was migrated away from node %s", kube_name(call->live),
                   from);
}

int eviction_move_plan(struct api_call *call, json_t **move)
{
    const json_t *pod = call->live;
    json_auto_t *policies = NULL;
    if (admission_move_policies(call, pod, &policies))
        return call->err.code;
    struct move_terms terms = move_terms_of(policies, pod);
    const char *wish = terms.mode;
    if (!wish || !kube_pod_active(pod) || sleep_pod_is_asleep(pod))
        return 0;
    bool cordoned = is_cordoned(call, json_str_or_empty(pod, "spec", "nodeName"));
    json_auto_t *all = NULL;
    int rc = call_find_all(call, moves(), &all);
    /* That an earlier Move has taken it away counts only if none is under way. */
    for (size_t i = 0; (!rc || rc == ERR_NOT_FOUND) && i < json_array_size(all); i++) {
        const json_t *one = json_array_get(all, i);
        if (!strcmp(kube_label(one, MOVE_EVICTED) ?: json_str_or_empty(one, "status", "podUID"),
                    kube_uid(pod)))
            rc = judge(call, one, cordoned) ?: rc;
    }
    if (rc || !cordoned || strcmp(json_str_or_empty(pod, "status", "phase"), "Running") != 0)
        return rc;
    if (move_mode_named(wish) == MOVE_MODES)
        return stays(call, "the modes are Auto, Memory, Files and Restart");
    const char *connections = terms.connections;
    if (!schema_has_text((const char *const[]){"Close", "Keep", "Refuse", NULL}, connections))
        return stays(call, MOVE_CONNECTIONS " must be one of Close, Keep and Refuse");
    struct err err;
    *move = json_pack("{ss ss s{ss+ ss s{ss}} s{ss ss}}", "apiVersion", "katena.io/v1alpha1", "kind", "Move",
                      "metadata", "generateName", kube_name(pod), "-", "namespace", kube_namespace(pod),
                      "labels", MOVE_EVICTED, kube_uid(pod), "spec", "pod", kube_name(pod), "mode",
                      move_mode_name(move_mode_named(wish)));
    json_set_str(json_at(*move, "spec"), "connections", connections);
    json_auto_t *from = admission_move_node(call, json_str_or_empty(pod, "spec", "nodeName"));
    json_set_int(json_at(*move, "spec"), "timeoutSeconds", move_fair_timeout_s(*move, pod, from));
    return admission_move_possible(call, *move, pod, &err) ? stays(call, err.message) : 0;
}

int eviction_move_create(struct api_call *call, json_t *move)
{
    static const struct api_user mover = {.name = MOVE_USER};
    call->kind = moves();
    json_decref(call->live);
    call->live = NULL;
    call->has_live = false;
    call->more = call->generated = true;
    defaults_apply(call->kind, move);
    meta_prepare_create(call, move);
    call->name = mem_strdup(kube_name(move));
    struct call_write write = {
        .verb = "create", .subresource = "", .object = move, .status = 201, .user = &mover};
    return call_commit(call, &write);
}
