/*
 * One round of rebalancing: its producer is notified of a change, collects the load reports, and writes the
 * resulting plan.
 */
#include "rebalance/rebalance_internal.h"

#define RETRY_US (3 * ROUND_US)

static bool has_majority(const struct cluster_view *cluster_view)
{
    return cluster_view->live_count > 1 && cluster_view->live_count > cluster_view->round.count / 2;
}

void producer_notify(struct rebalance *b, const struct cluster_view *cluster_view)
{
    if (!has_majority(cluster_view))
        return;
    const char *producer = cluster_view->round.nodes[cluster_view->live[0]]->name;
    json_auto_t *question = json_pack("{sI}", "round", (json_int_t)cluster_view->round.number);
    struct err err;
    if (peer_rpc_ask_json(b->env->rpc, producer, SERVICE_NEWS, question, OVERLAY_MEMBER_S, NULL, &err))
        log_info("balance", "cannot send an update to %s: %s", producer, err.message);
}

int producer_answer(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct rebalance *b = arg;
    (void)answer;
    if (!round_is_fresh(json_int_or(0, question, "round")))
        return err_set(err, ERR_INVALID, CLOCKS_DIFFER);
    b->wanted = true;
    reconciler_wake(b->reconciler);
    return 0;
}

/* A node that misses the notification finds the plan when it measures next. */
static void notify_sources(struct rebalance *b, const json_t *plan)
{
    json_auto_t *sources = json_array(), *question = json_pack("{sO}", "round", json_at(plan, "round")),
                *notified = json_object();
    size_t i;
    const json_t *move;
    json_array_foreach(json_at(plan, "moves"), i, move)
    {
        if (!json_object_get(notified, json_str(move, "from")))
            json_array_append(sources, json_at(move, "from"));
        json_object_set_new(notified, json_str(move, "from"), json_true());
    }
    json_decref(gather_ask(b->env->rpc, sources, SERVICE_PLANNED, question));
}

static int produce(struct rebalance *b, const struct cluster_view *cluster_view, struct err *err)
{
    const struct plan_round *round = &cluster_view->round;
    mem_auto struct plan_report *reports = mem_calloc(round->count, sizeof(*reports));
    size_t count = gather_reports(reports, b->env->rpc, round, cluster_view->live, cluster_view->live_count);
    if (count <= round->count / 2)
        return err_set(err, ERR_UNAVAILABLE, "only %zu of %u nodes have reported", count, round->count);
    json_auto_t *plan = plan_make(round, reports, count);
    log_debug("balance", "round %lld: %zu reports, %zu migrations", (long long)round->number, count,
              json_array_size(json_at(plan, "moves")));
    if (!plan)
        return 0;
    struct tx *tx = plan_tx(round, plan);
    if (ledger_encode(b->env->ledger, tx, err)) {
        tx_free(tx);
        return err->code;
    }
    int rc = ledger_submit_wait(b->env->ledger, tx, NULL, err);
    if (!rc)
        notify_sources(b, plan);
    return rc;
}

void producer_run(struct rebalance *b)
{
    cluster_view_auto struct cluster_view cluster_view;
    struct err err;
    b->wanted = false;
    b->produce_due_us = clock_mono_us() + ROUND_US;
    cluster_view_read(&cluster_view, b, round_now());
    if (!has_majority(&cluster_view) || !produce(b, &cluster_view, &err))
        return;
    log_info("balance", "no rebalancing plan: %s", err.message);
    b->wanted = true;
    b->produce_due_us = clock_mono_us() + RETRY_US;
}
