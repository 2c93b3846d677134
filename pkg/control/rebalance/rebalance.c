/* Starts and stops rebalancing, and schedules its parts. See rebalance.h. */
#include "rebalance/rebalance_internal.h"

#include <sys/param.h>

#define FIRST_WINDOW_US 1000000
#define LINGER_US 500000 /* for others who have the same news */

static const struct {
    const char *name;
    peer_rpc_service_fn fn;
} services[] = {
    {SERVICE_REPORT, survey_answer}, {SERVICE_NEWS, producer_answer}, {SERVICE_PLANNED, depart_answer}};

static int64_t look_after_pods(struct rebalance *b)
{
    scene_auto struct scene scene;
    scene_read(&scene, b, scene_round_now());
    depart_follow(b, &scene);
    if (clock_mono_us() >= b->measure_due_us) {
        bool first = !b->gauge;
        survey_measure(b, &scene);
        b->measure_due_us = clock_mono_us() + (first && b->gauge ? FIRST_WINDOW_US : ROUND_US);
        if (survey_has_news(b))
            producer_tell(b, &scene);
    }
    return b->measure_due_us;
}

static int64_t look_after_news(struct rebalance *b)
{
    if (!b->wanted)
        return WORKER_NEVER;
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
        return WORKER_NEVER;
    }
    /* A merge may bring a policy back before the level. */
    if (ledger_level(b->o.ledger) < PLAN_LEVEL)
        return ROUND_US;
    int64_t pods_us = b->o.kubelet ? look_after_pods(b) : WORKER_NEVER, news_us = look_after_news(b);
    int64_t due_us = MIN(pods_us, news_us), now_us = clock_mono_us();
    return due_us == WORKER_NEVER ? due_us : MAX(due_us - now_us, 0);
}

static void begin(struct rebalance *b)
{
    worker_init(&b->worker, pass, b);
    for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++)
        peer_rpc_serve(b->o.neighbours, services[i].name, services[i].fn, b);
    peer_rpc_serve(b->o.neighbours, SERVICE_REPORTS, gather_answer, b->o.neighbours);
    worker_start(&b->worker, "balance");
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
    if (b->begun)
        worker_wake(&b->worker);
    else if (b->on)
        begin(b);
}

struct rebalance *rebalance_start(const struct rebalance_options *options)
{
    struct rebalance *b = mem_alloc(sizeof(*b));
    *b = (struct rebalance){
        .o = *options, .policies = json_object(), .barred = json_object(), .rests = SURVEY_RESTS};
    pthread_mutex_init(&b->lock, NULL);
    b->watch = client_watch_start(b->o.reader, &kube_move_policies, NULL, NULL, on_policy, b);
    return b;
}

void rebalance_stop(struct rebalance *b)
{
    client_watch_stop(b->watch);
    if (b->begun) {
        worker_stop(&b->worker);
        peer_rpc_withdraw(b->o.neighbours, SERVICE_REPORTS);
        for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++)
            peer_rpc_withdraw(b->o.neighbours, services[i].name);
        worker_free(&b->worker);
    }
    json_decref(b->policies);
    json_decref(b->gauge);
    json_decref(b->barred);
    pthread_mutex_destroy(&b->lock);
    free(b);
}
