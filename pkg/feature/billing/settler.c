/* See settler.h: when settlement runs. */
#include "billing/settler.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "billing/nodes.h"
#include "billing/objects.h"
#include "billing/settle.h"
#include "billing/settle_plan.h"
#include "blockstore/hold.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/node_events.h"
#include "context/partition.h"
#include "helpers/node_billing.h"
#include "reconcile/reconciler.h"
#include "request/local.h"

#include <sys/param.h>

#define SECOND_US INT64_C(1000000)
#define RETRY_MIN_US (SECOND_US / 20)
#define RETRY_MAX_US (30 * SECOND_US)
#define STALLED_US (20 * SECOND_US)
#define PODS_PAUSE_US (10 * SECOND_US) /* between two reservations because pods have changed */
#define SLEEP_MAX_S 600                /* a timer does not notice that the clock was set */

struct settler {
    struct api_server *server;
    struct reconciler *reconciler;
    atomic_bool pods_muted;

    /* The pass's. */
    struct client *client;
    int64_t unmute_us, failing_since_us, retry_us, early_s;
};

/* ---- events ---- */

static void on_account(void *arg, enum client_event event, const json_t *account)
{
    if (event != CLIENT_MODIFIED ||
        !json_equal(json_at(account, "metadata", "generation"),
                    json_at(kube_condition(account, "Funded"), "observedGeneration")))
        reconciler_wake(((struct settler *)arg)->reconciler);
}

static void on_pod(void *arg, enum client_event event, const json_t *pod)
{
    struct settler *settler = arg;
    (void)event;
    if (pod && !atomic_exchange(&settler->pods_muted, true))
        reconciler_wake(settler->reconciler);
}

static void on_node(void *arg, enum client_event event, const json_t *node)
{
    if (event == CLIENT_ADDED || billing_next_downtime(node).to_s)
        reconciler_wake(((struct settler *)arg)->reconciler);
}

static void on_ledger(void *arg, enum ledger_event event)
{
    if (event == LEDGER_EVENT_MEMBERS)
        reconciler_wake(((struct settler *)arg)->reconciler);
}

static void subscribe(struct settler *settler)
{
    static const char *const groups[] = {"system:authenticated"};
    static const struct reconcile_source sources[] = {{&billing_statements, .metadata = true},
                                                      {&billing_accounts, .fn = on_account},
                                                      {&kube_pods, on_pod, .metadata = true},
                                                      {&kube_nodes, on_node, .metadata = true},
                                                      {0}};
    settler->client = api_local_client(settler->server, SETTLER_USER, groups, 1);
    reconciler_watch(settler->reconciler, sources);
    api_events_add(settler->server, on_ledger, settler);
}

/* ---- a pass ---- */

static bool is_on(const struct settlement *s)
{
    return s->prices || (s->newest && !json_bool_at(s->newest, "closed"));
}

/* All blocks of the newest Statement stay, so that it can be verified and written again. */
static void hold_blocks(const struct settlement *s)
{
    struct ledger *ledger = api_ledger(s->server);
    int64_t from_us = s->newest ? statement_period(s->newest).from_s * SECOND_US : kube_created(s->prices);
    struct err err;
    if (blockstore_hold(ledger_store(ledger),
                        is_on(s) ? from_us - SECOND_US + ledger_ahead_us(ledger) : BLOCKSTORE_NO_HOLD, &err))
        log_warn("billing", "cannot protect unpaid blocks from pruning: %s", err.message);
}

/* The first change of a pod causes a pass at once, and all that follow it share one after a pause. */
static int64_t pace_pods(struct settler *settler)
{
    int64_t now_us = clock_mono_us();
    if (!settler->pods_muted)
        return RECONCILE_NEVER;
    settler->unmute_us = settler->unmute_us ?: now_us + PODS_PAUSE_US;
    if (now_us < settler->unmute_us)
        return settler->unmute_us - now_us;
    settler->unmute_us = 0;
    settler->pods_muted = false;
    return RECONCILE_NEVER;
}

static int64_t retry(struct settler *settler, const struct settlement *s, const char *problem)
{
    struct err err;
    settler->failing_since_us = settler->failing_since_us ?: clock_mono_us();
    if (clock_mono_us() - settler->failing_since_us >= STALLED_US && settle_report(s, problem, &err))
        log_debug("billing", "cannot report that payments are stalled: %s", err.message);
    settler->retry_us = worker_backoff(settler->retry_us, RETRY_MIN_US, RETRY_MAX_US);
    return settler->retry_us;
}

static int64_t settle(struct settler *settler, struct settlement *s)
{
    struct err payment, nodes, other;
    int64_t wait_s = 0;
    if (!merge_gate_is_open(s->client, GATE_ACT, GATE_ALL))
        return SECOND_US;
    int unsettled = settle_nodes(s, &nodes);
    settler->early_s = s->early_s;
    int unpaid = is_on(s) ? settle_pay(s, &wait_s, &payment) : 0;
    /* A deposit counts even while no payment can be made. */
    if (settle_accounts(s, &other) || unpaid || unsettled || settle_report(s, NULL, &other))
        return retry(settler, s, unpaid ? payment.message : unsettled ? nodes.message : other.message);
    settler->failing_since_us = settler->retry_us = 0;
    if (!is_on(s))
        return RECONCILE_NEVER;
    return wait_s > 0 ? MIN(wait_s, SLEEP_MAX_S) * SECOND_US : 0;
}

static int64_t pass(void *arg)
{
    struct settler *settler = arg;
    int64_t pods_us = RECONCILE_NEVER, next_us = RECONCILE_NEVER;
    if (!settler->client)
        subscribe(settler);
    ledger_await_switch(api_ledger(settler->server));
    struct settlement s = {settler->server, settler->client,
                           billing_get(settler->server, &kube_price_lists, PRICE_LIST_IN_FORCE),
                           billing_newest_statement(settler->server), settler->early_s};
    hold_blocks(&s);
    if (client_owns(settler->client, &billing_statements, SETTLER_USER, strlen(SETTLER_USER))) {
        pods_us = s.prices ? pace_pods(settler) : RECONCILE_NEVER;
        next_us = settle(settler, &s);
    } else {
        settler->failing_since_us = settler->retry_us = 0;
    }
    json_decref(s.prices);
    json_decref(s.newest);
    return MIN(pods_us, next_us);
}

/* ---- start and stop ---- */

static void on_prices(void *settler, enum client_event event, const json_t *prices)
{
    (void)event;
    if (!strcmp(kube_name(prices), PRICE_LIST_IN_FORCE))
        reconciler_wake(((struct settler *)settler)->reconciler);
}

static void *start(const struct node_env *env)
{
    struct api_server *server = env->api;
    static const struct reconcile_source sources[] = {{&kube_price_lists, .fn = on_prices}, {0}};
    struct settler *settler = mem_zalloc(sizeof(*settler));
    json_auto_t *statements = billing_names(server, &billing_statements);
    settler->server = server;
    settler->reconciler =
        reconciler_new(&(struct reconciler_options){"billing", env->reader, .arg = settler, .pass = pass});
    /* The PriceList may be gone while the last payment, or the end of the hold, is still to come. */
    if (json_array_size(statements) ||
        blockstore_held_us(ledger_store(api_ledger(server))) != BLOCKSTORE_NO_HOLD)
        reconciler_wake(settler->reconciler);
    reconciler_watch(settler->reconciler, sources);
    return settler;
}

static void stop(void *state)
{
    struct settler *settler = state;
    reconciler_stop(settler->reconciler);
    if (settler->client)
        api_events_remove(settler->server, on_ledger, settler);
    api_local_client_free(settler->client);
    reconciler_free(settler->reconciler);
    free(settler);
}

const struct node_component billing_component = {.start = start, .stop = stop};
