/* Which writes a side of a partition accepts: see verbs_partition.h. */
#include "request/verbs_partition.h"

#include "base/mem.h"
#include "context/consistency.h"
#include "context/feature_level.h"
#include "context/partition_advice.h"
#include "context/partition_config.h"
#include "context/programs.h"
#include "context/renewed.h"
#include "helpers/partition/minority.h"
#include "kind/minority.h"
#include "ledger/quorum.h"
#include "ledger/readiness.h"
#include "request/quorum.h"

static bool is_in(const struct api_user *user, const char *group)
{
    for (size_t i = 0; i < user->group_count; i++)
        if (!strcmp(user->groups[i], group))
            return true;
    return false;
}

/* The node's other components report on the node itself, keep it running, or apply the policy themselves. */
static bool decides_for_cluster(const struct api_user *user)
{
    static const char *const users[] = {"system:kube-scheduler", "system:kube-balance", "system:katena:sleep",
                                        "system:katena:manifests", "system:katena:helm"};
    for (size_t i = 0; i < sizeof(users) / sizeof(*users); i++)
        if (!strcmp(user->name, users[i]))
            return true;
    return is_in(user, CLIENT_CONTROLLERS);
}

/* A kubelet of another make reports on its node as the node's own does. */
static bool is_report(const struct api_call *call)
{
    return is_in(&call->request->user, "system:nodes") ||
           minority_is_heartbeat(call->kind, call->request->namespace);
}

static int refuse(struct api_call *call)
{
    json_decref(call->warnings); /* nothing was changed */
    call->warnings = NULL;
    call->retry_after_s = 1;
    const struct ledger_reach reach = ledger_reach(call->server->ledger);
    mem_auto char *advice = partition_advice(call->server);
    return err_set(&call->err, ERR_UNAVAILABLE,
                   "%s reaches %u of %u %s, and " MINORITY_REFUSAL ". Use a node of the majority. %s",
                   call->server->node_name, reach.voters_reachable, reach.voters, quorum_noun(&reach),
                   advice);
}

void partition_warn(struct api_call *call)
{
    if (call->partition.warned || call->request->in_process)
        return;
    mem_auto char *warning = quorum_warning(call->server);
    if (!warning)
        return;
    if (!call->warnings)
        call->warnings = json_array();
    json_array_insert_new(call->warnings, 0, json_string(warning)); /* the last of many are left out */
    call->partition.warned = true;
}

int partition_check_request(struct api_call *call)
{
    const struct api_request *request = call->request;
    if (call->dry_run)
        return 0;
    partition_warn(call);
    if (!call->partition.warned || is_report(call))
        return 0;
    bool updates = request->verb == API_UPDATE || request->verb == API_PATCH;
    if ((updates && renewed_kind(call->kind)) ||
        ((updates || request->verb == API_CREATE) && minority_may_recover(call->kind)))
        return 0;
    struct partition_view view;
    api_partition_view(call->server, call->kind->namespaced ? request->namespace : NULL, &view);
    return minority_refuses(&view) ? refuse(call) : 0;
}

/* An object without a namespace may be tied to one. For clients the stricter policy counts, so that neither
 * is bypassed; a controller works for the namespace, as when it binds a volume. */
static void view_of(const struct api_call *call, const json_t *object, struct partition_view *view)
{
    if (call->kind->namespaced) {
        api_partition_view(call->server, call->request->namespace, view);
        return;
    }
    const char *tied = minority_tied_namespace(call->kind, object);
    api_partition_view(call->server, tied, view);
    if (tied && view->policy != PARTITION_STRICT && !call->request->in_process)
        api_partition_view(call->server, NULL, view);
}

void partition_require(struct api_call *call, const struct partition_view *view)
{
    call->partition.confirms = true;
    call->partition.holders = view->quorum ? 0 : view->reachable;
}

static bool is_programs_write(const struct api_call *call, const json_t *object)
{
    const struct api_request *request = call->request;
    if (!call->done || request->in_process || !user_is_program(&request->user) || is_report(call) ||
        programs_exempt(call->kind, request->namespace))
        return false;
    struct partition_view view;
    view_of(call, object, &view);
    return program_needs_majority(call->server, &request->user, &view);
}

static const json_t *object_of(const struct api_call *call, const struct call_write *write)
{
    return call->has_live ? call->live : write->object;
}

/* Any JSON patch may depend on the state, by a test or by an index. */
bool partition_is_exact(const struct api_call *call, const struct call_write *write)
{
    bool json_patch = call->request->verb == API_PATCH && call->request->content_type &&
                      !strcmp(call->request->content_type, "application/json-patch+json");
    bool creates = !call->has_live && call->request->verb != API_PATCH;
    return (write->strict || json_patch || creates) && is_programs_write(call, object_of(call, write)) &&
           !ledger_is_sole_member(call->server->ledger);
}

static int check_client(struct api_call *call, const struct call_write *write,
                        const struct kind_change *change, const struct partition_view *view, bool by_program)
{
    const struct api_user *user = &call->request->user;
    if (view->policy == PARTITION_AVAILABLE || program_opts_out(call->server, user, view))
        return 0;
    bool decided = false;
    int rc = renewed_kind(call->kind) ? election_check(call, write, view, &decided) : 0;
    if (rc || decided || !(by_program || view->policy == PARTITION_STRICT) ||
        minority_recovers(call->kind, change))
        return rc;
    /* Until the others have caught up, a majority by the witness stages nothing, which Strict cannot accept.
     */
    if (!view->majority || (view->quorum && ledger_has_majority_without_quorum(call->server->ledger)))
        return by_program ? program_refuse(call->server, user, view, &call->err) : refuse(call);
    partition_require(call, view);
    return 0;
}

int partition_check_write(struct api_call *call, const struct call_write *write)
{
    const struct api_request *request = call->request;
    bool exempt = request->in_process ? !decides_for_cluster(&request->user) : is_report(call);
    if (!call->done || call->dry_run || exempt)
        return 0;
    bool by_program = is_programs_write(call, object_of(call, write));
    if (by_program) /* an earlier release that joined later would not keep its conditions */
        call_require_level(call, CONSISTENCY_LEVEL);
    if (ledger_is_sole_member(call->server->ledger))
        return 0;
    const struct kind_change change = {.before = call->has_live ? call->live : NULL,
                                       .after = write->object,
                                       .subresource = write->subresource,
                                       .deletes = write->remove};
    struct partition_view view;
    view_of(call, object_of(call, write), &view);
    if (!request->in_process) {
        int rc = check_client(call, write, &change, &view, by_program);
        const char *namespace = call->kind->namespaced ? request->namespace : NULL;
        call->partition.staged |=
            call->partition.confirms && (by_program || consistency_applies(call->server, NULL, namespace));
        return rc;
    }
    bool allowed = view.policy != PARTITION_STRICT || view.majority || minority_observes(call->kind, &change);
    return allowed ? 0 : refuse(call);
}

/* Without Retry-After: a client that repeated the write by itself would report that as refused. */
int partition_unconfirmed(struct api_call *call)
{
    json_decref(call->warnings); /* they describe a write that was made */
    call->warnings = NULL;
    if (ledger_readiness(call->server->ledger) == LEDGER_REMOVED)
        return err_set(&call->err, ERR_UNAVAILABLE,
                       "%s was removed from the cluster before this write was confirmed. It may or may not "
                       "have taken effect. Use another server",
                       call->server->node_name);
    struct ledger_reach reach = ledger_reach(call->server->ledger);
    return err_set(
        &call->err, ERR_UNAVAILABLE,
        "the majority has not confirmed this write, as the partition policy requires: %s reaches "
        "%u of %u %s. It may or may not take effect when the partition heals. " PARTITION_LIST_ADVICE,
        call->server->node_name, reach.voters_reachable, reach.voters, quorum_noun(&reach));
}
