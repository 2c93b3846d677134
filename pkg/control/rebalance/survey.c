/*
 * Measures the resource usage of this node's pods, detects changes that are worth reporting, and builds the
 * load report.
 */
#include "rebalance/rebalance_internal.h"

#include "ledger/node_key.h"
#include "rebalance/moving_average.h"

#define LOAD_CHANGE_MIN 50
/* A node with pods to offer does not notice all that may let them go: free capacity elsewhere, a producer
 * that has died. */
#define RESEND_US (30 * ROUND_US)

static void drop_excluded(struct rebalance *b, json_t *pods)
{
    const char *uid;
    json_t *until;
    void *next;
    pthread_mutex_lock(&b->lock);
    json_object_foreach_safe(b->excluded, next, uid, until)
    {
        if (json_integer_value(until) < clock_mono_us())
            json_object_del(b->excluded, uid);
    }
    for (size_t i = json_array_size(pods); i-- > 0;)
        if (json_object_get(b->excluded, kube_uid(json_array_get(pods, i))))
            json_array_remove(pods, i);
    pthread_mutex_unlock(&b->lock);
}

/* Which pods are worth a move is left out: that flickers with their use. */
static struct load_state load_state_of(const struct cluster_view *cluster_view, const struct offer_view *view,
                                       const json_t *gauge)
{
    struct load_state load_state = {.load = plan_load(gauge_sum(gauge), offer_capacity(view->node)),
                                    .at_us = clock_mono_us()};
    buf_auto struct buf rest = BUF_INIT;
    buf_printf(&rest, "%u ", cluster_view->live_count);
    json_put_identity(&rest, json_at(view->node, "spec"));
    json_put_identity(&rest, json_at(view->node, "metadata", "labels"));
    json_put_identity(&rest, view->policies);
    for (size_t i = 0; i < json_array_size(view->pods); i++) {
        const json_t *pod = json_array_get(view->pods, i);
        struct plan_amount uses;
        json_auto_t *move = gauge_pod(gauge, kube_uid(pod), &uses) ? offer_move(view, pod) : NULL;
        buf_puts(&rest, move ? kube_uid(pod) : "");
        load_state.offers |= move && load_state.load > PLAN_GAP;
    }
    hash_content(load_state.rest, rest.data, rest.len);
    return load_state;
}

void survey_forget(struct rebalance *b)
{
    pthread_mutex_lock(&b->lock);
    json_decref(b->gauge);
    b->gauge = NULL;
    b->warm_up = SURVEY_WARM_UP;
    pthread_mutex_unlock(&b->lock);
}

void survey_measure(struct rebalance *b, const struct cluster_view *cluster_view)
{
    view_auto struct offer_view view = {0};
    json_auto_t *summary = NULL;
    struct err err;
    if (offer_view_read(&view, b, &err) ||
        b->env->kubelet_ops->summary(b->env->kubelet, false, &summary, &err)) {
        if (b->gauge)
            log_warn("balance", "cannot get the resource usage of pods: %s", err.message);
        survey_forget(b);
        return;
    }
    int64_t now_us = clock_mono_us();
    json_t *gauge = gauge_next(b->gauge, summary, now_us - b->measured_us);
    b->measured_us = now_us;
    drop_excluded(b, view.pods);
    struct load_state load_state = load_state_of(cluster_view, &view, gauge);
    pthread_mutex_lock(&b->lock);
    json_decref(b->gauge);
    b->gauge = gauge;
    b->load_state = load_state;
    if (b->warm_up)
        b->reported = (struct load_state){0};
    b->warm_up = offer_node_is_moving(&view) ? SURVEY_WARM_UP : b->warm_up - (b->warm_up > 0);
    pthread_mutex_unlock(&b->lock);
}

bool survey_has_changed(struct rebalance *b)
{
    pthread_mutex_lock(&b->lock);
    const struct load_state *now = &b->load_state, *notified = &b->reported;
    bool changed = llabs(now->load - notified->load) >= LOAD_CHANGE_MIN ||
                   memcmp(now->rest, notified->rest, HASH_SIZE) != 0 ||
                   (now->offers && now->at_us >= notified->at_us + RESEND_US);
    pthread_mutex_unlock(&b->lock);
    return changed && !b->warm_up;
}

/* ---- the report ---- */

static int fill_report(struct rebalance *b, struct plan_report *report, const struct plan_round *round,
                       const json_t *gauge, struct err *err)
{
    view_auto struct offer_view view = {0};
    if (offer_view_read(&view, b, err))
        return err->code;
    if (offer_node_is_moving(&view))
        return 0;
    report->has = offer_capacity(view.node);
    report->uses = gauge_sum(gauge);
    drop_excluded(b, view.pods);
    json_auto_t *candidates = offer_candidates(&view, gauge), *nodes = NULL, *namespaces = NULL, *pods = NULL;
    if (!json_array_size(candidates))
        return 0;
    if (client_list(b->env->reader, &kube_nodes, NULL, NULL, NULL, &nodes, err) ||
        client_list(b->env->reader, &kube_namespaces, NULL, NULL, NULL, &namespaces, err) ||
        client_list(b->env->reader, &kube_pods, NULL, NULL, NULL, &pods, err))
        return err->code;
    offer_fill(report, round, &view, gauge, candidates,
               &(struct move_cluster){.nodes = nodes,
                                      .namespaces = namespaces,
                                      .pods = pods,
                                      .moves = view.moves,
                                      .policies = view.policies});
    return 0;
}

static int send_report(const struct rebalance *b, struct plan_report *report, const struct plan_round *round,
                       struct sink answer, struct err *err)
{
    uint8_t secret_key[NODE_KEY_SIZE];
    mem_auto char *path = mem_printf("%s/chain/node.key", b->env->data_dir);
    if (node_key_load(secret_key, path, err))
        return err->code;
    plan_report_sign(report, round, secret_key);
    explicit_bzero(secret_key, sizeof(secret_key));
    json_auto_t *list = json_pack("[o]", plan_report_dump(report, round));
    return peer_rpc_write_json(answer, list, err);
}

int survey_answer(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct rebalance *b = arg;
    int64_t number = json_int_or(0, question, "round");
    if (!round_is_fresh(number))
        return err_set(err, ERR_INVALID, CLOCKS_DIFFER);
    cluster_view_auto struct cluster_view cluster_view;
    cluster_view_read(&cluster_view, b, number);
    struct plan_report report = {.place = plan_place(&cluster_view.round, b->env->node_name)};
    if (report.place == cluster_view.round.count)
        return err_set(err, ERR_UNAVAILABLE, "it is not a voting node");
    pthread_mutex_lock(&b->lock);
    bool planned = memcmp(b->seen, cluster_view.round.after, TX_ID_SIZE) != 0 &&
                   plan_involves(&cluster_view, b->env->node_name);
    json_auto_t *gauge = b->warm_up || planned ? NULL : json_deep_copy(b->gauge);
    struct load_state load_state = b->load_state;
    pthread_mutex_unlock(&b->lock);
    if ((gauge && fill_report(b, &report, &cluster_view.round, gauge, err)) ||
        send_report(b, &report, &cluster_view.round, answer, err))
        return err->code;
    pthread_mutex_lock(&b->lock);
    b->reported = report.has.cpu_milli ? load_state : (struct load_state){0};
    pthread_mutex_unlock(&b->lock);
    return 0;
}
