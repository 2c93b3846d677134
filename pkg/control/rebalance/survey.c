/*
 * Measures the resource usage of this node's pods, detects changes that are worth reporting, and builds the
 * load report.
 */
#include "rebalance/rebalance_internal.h"

#include "ledger/node_key.h"
#include "rebalance/moving_average.h"

#define NEWS_LOAD 50
/* A node with pods to offer does not notice all that may let them go: room elsewhere, a producer that has
 * died. */
#define REMIND_US (30 * ROUND_US)

static void drop_barred(struct rebalance *b, json_t *pods)
{
    const char *uid;
    json_t *until;
    void *next;
    pthread_mutex_lock(&b->lock);
    json_object_foreach_safe(b->barred, next, uid, until)
    {
        if (json_integer_value(until) < clock_mono_us())
            json_object_del(b->barred, uid);
    }
    for (size_t i = json_array_size(pods); i-- > 0;)
        if (json_object_get(b->barred, kube_uid(json_array_get(pods, i))))
            json_array_remove(pods, i);
    pthread_mutex_unlock(&b->lock);
}

/* Which pods are worth a move is left out: that flickers with their use. */
static struct standing standing_of(const struct scene *scene, const struct offer_view *view,
                                   const json_t *gauge)
{
    struct standing standing = {.load = plan_load(gauge_sum(gauge), offer_capacity(view->node)),
                                .at_us = clock_mono_us()};
    buf_auto struct buf rest = BUF_INIT;
    buf_printf(&rest, "%u ", scene->live_count);
    json_put_identity(&rest, json_at(view->node, "spec"));
    json_put_identity(&rest, json_at(view->node, "metadata", "labels"));
    json_put_identity(&rest, view->policies);
    for (size_t i = 0; i < json_array_size(view->pods); i++) {
        const json_t *pod = json_array_get(view->pods, i);
        struct plan_amount uses;
        json_auto_t *move = gauge_pod(gauge, kube_uid(pod), &uses) ? offer_move(view, pod) : NULL;
        buf_puts(&rest, move ? kube_uid(pod) : "");
        standing.offers |= move && standing.load > PLAN_GAP;
    }
    hash_content(standing.rest, rest.data, rest.len);
    return standing;
}

void survey_forget(struct rebalance *b)
{
    pthread_mutex_lock(&b->lock);
    json_decref(b->gauge);
    b->gauge = NULL;
    b->rests = SURVEY_RESTS;
    pthread_mutex_unlock(&b->lock);
}

void survey_measure(struct rebalance *b, const struct scene *scene)
{
    view_auto struct offer_view view = {0};
    json_auto_t *summary = NULL;
    struct err err;
    if (scene_view(&view, b, &err) || b->o.kubelet_ops->summary(b->o.kubelet, false, &summary, &err)) {
        if (b->gauge)
            log_warn("balance", "cannot get the resource usage of pods: %s", err.message);
        survey_forget(b);
        return;
    }
    int64_t now_us = clock_mono_us();
    json_t *gauge = gauge_next(b->gauge, summary, now_us - b->measured_us);
    b->measured_us = now_us;
    drop_barred(b, view.pods);
    struct standing standing = standing_of(scene, &view, gauge);
    pthread_mutex_lock(&b->lock);
    json_decref(b->gauge);
    b->gauge = gauge;
    b->standing = standing;
    if (b->rests)
        b->reported = (struct standing){0};
    b->rests = offer_node_is_moving(&view) ? SURVEY_RESTS : b->rests - (b->rests > 0);
    pthread_mutex_unlock(&b->lock);
}

bool survey_has_news(struct rebalance *b)
{
    pthread_mutex_lock(&b->lock);
    const struct standing *now = &b->standing, *told = &b->reported;
    bool news = llabs(now->load - told->load) >= NEWS_LOAD || memcmp(now->rest, told->rest, HASH_SIZE) != 0 ||
                (now->offers && now->at_us >= told->at_us + REMIND_US);
    pthread_mutex_unlock(&b->lock);
    return news && !b->rests;
}

/* ---- the report ---- */

static int fill_report(struct rebalance *b, struct plan_report *report, const struct plan_round *round,
                       const json_t *gauge, struct err *err)
{
    view_auto struct offer_view view = {0};
    if (scene_view(&view, b, err))
        return err->code;
    if (offer_node_is_moving(&view))
        return 0;
    report->has = offer_capacity(view.node);
    report->uses = gauge_sum(gauge);
    drop_barred(b, view.pods);
    json_auto_t *candidates = offer_candidates(&view, gauge), *nodes = NULL, *namespaces = NULL, *pods = NULL;
    if (!json_array_size(candidates))
        return 0;
    if (client_list(b->o.reader, &kube_nodes, NULL, NULL, NULL, &nodes, err) ||
        client_list(b->o.reader, &kube_namespaces, NULL, NULL, NULL, &namespaces, err) ||
        client_list(b->o.reader, &kube_pods, NULL, NULL, NULL, &pods, err))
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
    mem_auto char *path = mem_printf("%s/chain/node.key", b->o.data_dir);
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
    if (!scene_round_is_fresh(number))
        return err_set(err, ERR_INVALID, CLOCKS_DIFFER);
    scene_auto struct scene scene;
    scene_read(&scene, b, number);
    struct plan_report report = {.place = plan_place(&scene.round, b->o.node_name)};
    if (report.place == scene.round.count)
        return err_set(err, ERR_UNAVAILABLE, "it is not a voting node");
    pthread_mutex_lock(&b->lock);
    bool planned =
        memcmp(b->seen, scene.round.after, TX_ID_SIZE) != 0 && scene_plan_names(&scene, b->o.node_name);
    json_auto_t *gauge = b->rests || planned ? NULL : json_deep_copy(b->gauge);
    struct standing standing = b->standing;
    pthread_mutex_unlock(&b->lock);
    if ((gauge && fill_report(b, &report, &scene.round, gauge, err)) ||
        send_report(b, &report, &scene.round, answer, err))
        return err->code;
    pthread_mutex_lock(&b->lock);
    b->reported = report.has.cpu_milli ? standing : (struct standing){0};
    pthread_mutex_unlock(&b->lock);
    return 0;
}
