/*
 * Creates Moves (live migrations) for the pods that a rebalancing plan takes off this node. Because each node
 * does this itself, a malicious node can migrate only its own pods.
 */
#include "rebalance/rebalance_internal.h"

#include "base/timefmt.h"
#include "helpers/disruption_budget.h"

#define POLLS 40
#define POLL_MS 50

/* As an eviction does: of two nodes that see a budget's last disruption, one loses the race. */
static int take_disruption(struct rebalance *b, const struct offer_view *view, const json_t *pod,
                           struct err *err)
{
    json_auto_t *budgets = budgets_of(view->budgets, pod),
                *budget = json_deep_copy(json_array_get(budgets, 0));
    if (!budget)
        return 0;
    char now[TIMEFMT_MAX];
    json_t *status = json_at(budget, "status");
    timefmt_seconds(now, view->now_us / 1000000);
    budget_allow(status, json_int_or(0, status, "disruptionsAllowed") - 1, view->now_us);
    json_set_str(json_object_ensure(status, "disruptedPods"), kube_name(pod), now);
    return client_update(b->writer, &disruption_budgets, "status", budget, NULL, err);
}

/* The dry run keeps a budget from being charged for a Move that is refused. */
static int create(struct rebalance *b, const struct offer_view *view, const json_t *pod, const json_t *move,
                  struct err *err)
{
    struct client_request trial = {.verb = CLIENT_CREATE,
                                   .resource = kube_moves,
                                   .namespace = kube_namespace(pod),
                                   .body = move,
                                   .dry_run = true};
    if (client_do(b->writer, &trial, NULL, err) || take_disruption(b, view, pod, err))
        return err->code;
    return client_create(b->writer, &kube_moves, kube_namespace(pod), move, NULL, err);
}

/* What a quota or a webhook refuses leaves no failed Move behind, and would be planned for ever. */
static void exclude(struct rebalance *b, const char *uid)
{
    pthread_mutex_lock(&b->lock);
    json_set_int(b->excluded, uid, clock_mono_us() + MOVE_KEPT_US);
    pthread_mutex_unlock(&b->lock);
}

static int migrate(struct rebalance *b, const char *uid, const char *to, long long round, struct err *err)
{
    view_auto struct offer_view view = {0};
    const json_t *pod = NULL;
    if (offer_view_read(&view, b, err))
        return err->code;
    for (size_t i = 0; i < json_array_size(view.pods); i++)
        if (!strcmp(kube_uid(json_array_get(view.pods, i)), uid))
            pod = json_array_get(view.pods, i);
    json_auto_t *move = pod ? offer_move(&view, pod) : NULL;
    if (!move)
        return err_set(err, ERR_CONFLICT, "it may no longer be migrated");
    /* The same name when a restart or a merge shows the plan once more. */
    json_object_update_new(json_at(move, "metadata"),
                           json_pack("{so s{so}}", "name", json_sprintf("plan-%lld-%.8s", round, uid),
                                     "labels", OFFER_LABEL, json_sprintf("%lld", round)));
    json_set_str(json_at(move, "spec"), "node", to);
    int rc = create(b, &view, pod, move, err);
    if (rc && rc != ERR_EXISTS && rc != ERR_CONFLICT)
        exclude(b, uid);
    return rc;
}

void evict_follow_plan(struct rebalance *b, const struct cluster_view *cluster_view)
{
    bool concerned = memcmp(b->seen, cluster_view->round.after, TX_ID_SIZE) != 0 &&
                     plan_involves(cluster_view, b->env->node_name);
    pthread_mutex_lock(&b->lock);
    memcpy(b->seen, cluster_view->round.after, TX_ID_SIZE);
    if (concerned)
        b->warm_up = SURVEY_WARM_UP;
    pthread_mutex_unlock(&b->lock);
    const json_t *moves = concerned ? json_at(cluster_view->plan, "moves") : NULL, *move;
    size_t i;
    json_array_foreach(moves, i, move)
    {
        const char *uid = json_str_or_empty(move, "pod"), *to = json_str_or_empty(move, "to");
        struct err err;
        if (!strcmp(json_str_or_empty(move, "from"), b->env->node_name) &&
            migrate(b, uid, to, json_int_or(0, cluster_view->plan, "round"), &err))
            log_info("balance", "pod %s is not migrated to %s: %s", uid, to, err.message);
    }
}

/* The notification may arrive before the block. */
int evict_answer(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct rebalance *b = arg;
    for (int attempt = 0; attempt < POLLS; attempt++) {
        cluster_view_auto struct cluster_view cluster_view;
        cluster_view_read(&cluster_view, b, 0);
        if (json_equal(json_at(cluster_view.plan, "round"), json_at(question, "round")) ||
            !peer_rpc_stays(answer, POLL_MS))
            break;
    }
    reconciler_wake(b->reconciler);
    json_auto_t *nothing = json_array();
    return peer_rpc_write_json(answer, nothing, err);
}
