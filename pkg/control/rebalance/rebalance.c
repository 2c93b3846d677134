/* Starts and stops rebalancing, and schedules its parts. See rebalance.h. */
#include "rebalance/rebalance_internal.h"

#include <sys/param.h>

#define FIRST_WINDOW_US 1000000
#define LINGER_US 500000 /* for other nodes that report the same change */

static const struct {
    const char *name;
    peer_rpc_service_fn fn;
} services[] = {
    {SERVICE_REPORT, survey_answer}, {SERVICE_NEWS, producer_answer}, {SERVICE_PLANNED, evict_answer}};

static int64_t sync_pods(struct rebalance *b)
{
    cluster_view_auto struct cluster_view cluster_view;
    cluster_view_read(&cluster_view, b, round_now());
    evict_follow_plan(b, &cluster_view);
    if (clock_mono_us() >= b->measure_due_us) {
        bool first = !b->gauge;
        survey_measure(b, &cluster_view);
        b->measure_due_us = clock_mono_us() + (first && b->gauge ? FIRST_WINDOW_US : ROUND_US);
        if (survey_has_changed(b))
            producer_notify(b, &cluster_view);
    }
    return b->measure_due_us;
}

static int64_t produce_if_due(struct rebalance *b)
{
    if (!b->wanted)
        return RECONCILE_NEVER;
    if (!b->linger_until_us)
        b->linger_until_us = clock_mono_us() + LINGER_US;
    int64_t due_us = MAX(b->linger_until_us, b->produce_due_us);
    if (clock_mono_us() >= due_us) {
        b->linger_until_us = 0;
        producer_run(b);
    }
    return due_us;
}

static int64_t pass(void *arg)
{
    struct rebalance *b = arg;
    if (!b->on) {
        survey_forget(b);
        b->measure_due_us = 0;
        return RECONCILE_NEVER;
    }
    /* A merge may bring a policy back before the level. */
    if (ledger_level(b->env->ledger) < PLAN_LEVEL)
        return ROUND_US;
    int64_t pods_us = b->env->kubelet ? sync_pods(b) : RECONCILE_NEVER, produce_us = produce_if_due(b);
    return reconcile_until(MIN(pods_us, produce_us));
}

static void begin(struct rebalance *b)
{
    for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++)
        peer_rpc_serve(b->env->rpc, services[i].name, services[i].fn, b);
    peer_rpc_serve(b->env->rpc, SERVICE_REPORTS, gather_answer, b->env->rpc);
    b->begun = true;
}

static void on_policy(void *arg, enum client_event event, const json_t *policy)
{
    struct rebalance *b = arg;
    char key[KUBE_KEY_MAX];
    if (!policy)
        return;
    kube_key(key, policy);
    if (event != CLIENT_DELETED && move_policy_when(policy) == MOVE_BALANCE)
        json_object_set_new(b->policies, key, json_true());
    else
        json_object_del(b->policies, key);
    b->on = json_object_size(b->policies) > 0;
    if (b->on && !b->begun)
        begin(b);
    if (b->begun)
        reconciler_wake(b->reconciler);
}

static void *start(const struct node_env *env)
{
    static const struct reconcile_source sources[] = {{&kube_move_policies, .fn = on_policy}, {0}};
    struct rebalance *b = mem_alloc(sizeof(*b));
    *b = (struct rebalance){.env = env,
                            .writer = node_env_client(env, REBALANCE_USER, RIGHTS_OF_USER),
                            .policies = json_object(),
                            .excluded = json_object(),
                            .warm_up = SURVEY_WARM_UP};
    pthread_mutex_init(&b->lock, NULL);
    b->reconciler =
        reconciler_new(&(struct reconciler_options){"rebalancing", b->env->reader, .arg = b, .pass = pass});
    reconciler_watch(b->reconciler, sources);
    return b;
}

/* After peer_rpc_interrupt. */
static void stop(void *state)
{
    struct rebalance *b = state;
    reconciler_stop(b->reconciler);
    if (b->begun) {
        peer_rpc_withdraw(b->env->rpc, SERVICE_REPORTS);
        for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++)
            peer_rpc_withdraw(b->env->rpc, services[i].name);
    }
    reconciler_free(b->reconciler);
    json_decref(b->policies);
    json_decref(b->gauge);
    json_decref(b->excluded);
    pthread_mutex_destroy(&b->lock);
    free(b);
}

const struct node_component rebalancing_component = {.start = start, .stop = stop};
