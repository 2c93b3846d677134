/*
 * Scale to zero on agents, which neither read nor write workloads. An agent gates Services when it is asked
 * to confirm that they are idle. It reports held connections to its server, which wakes the workloads and
 * says when to open the gates.
 */
#include "sleep/sleep_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "blob/peer_rpc.h"
#include "codec/json.h"
#include "helpers/agent_protocol.h"
#include "proxy/on_demand.h"

#include <sys/param.h>

#define GATE_US (120 * SLEEP_SECOND) /* by then the endpoints are gone, which holds connections too */
#define RETRY_US SLEEP_SECOND
#define PATIENCE_S 10

/* ---- the agent ---- */

void remote_wake_gate(struct sleeper *s, const json_t *question)
{
    const json_t *services = json_at(question, "services");
    if (!json_bool_at(question, "gated"))
        return;
    pthread_mutex_lock(&s->lock);
    for (size_t i = 0; i < json_array_size(services); i++)
        json_set_int(s->gates, json_or_empty_(json_array_get(services, i)), clock_mono_us());
    pthread_mutex_unlock(&s->lock);
    sleeper_wake_activator(s);
}

static int64_t apply_gates(struct sleeper *s)
{
    json_auto_t *gated = json_object();
    int64_t next_us = SLEEP_NEVER;
    const char *key;
    json_t *since;
    void *next;
    pthread_mutex_lock(&s->lock);
    json_object_foreach_safe(s->gates, next, key, since)
    {
        int64_t left_us = json_integer_value(since) + GATE_US - clock_mono_us();
        if (left_us <= 0) {
            json_object_del(s->gates, key);
            continue;
        }
        json_object_set_new(gated, key, json_true());
        next_us = MIN(next_us, left_us);
    }
    pthread_mutex_unlock(&s->lock);
    proxy_gate(s->options.proxy, gated);
    return next_us;
}

int64_t remote_wake_follow(struct sleeper *s, const json_t *rules)
{
    json_t *waiting = json_object(), *slots;
    const char *key;
    json_object_foreach(s->held.services, key, slots)
    {
        json_object_set_new(waiting, key, json_boolean(json_bool_at(rules, "services", key, "ready")));
    }
    pthread_mutex_lock(&s->lock);
    bool changed = !json_equal(waiting, s->waiting);
    json_decref(s->waiting);
    s->waiting = waiting;
    pthread_mutex_unlock(&s->lock);
    if (changed)
        reconciler_wake(s->waker);
    return apply_gates(s);
}

/* Without a response the gates open too, so that ready pods stay reachable. */
int64_t remote_wake_pass(void *sleeper)
{
    struct sleeper *s = sleeper;
    pthread_mutex_lock(&s->lock);
    json_auto_t *waiting = json_incref(s->waiting);
    pthread_mutex_unlock(&s->lock);
    if (!json_object_size(waiting))
        return SLEEP_NEVER;
    mem_auto char *server = s->options.server(s->options.arg);
    json_auto_t *question = json_pack("{sO}", "held", waiting), *result = NULL;
    int64_t asked_us = clock_mono_us();
    const char *key;
    json_t *ready;
    peer_rpc_ask_json(s->options.peers, server, AGENT_WAKE_SERVICE, question, PATIENCE_S, &result, NULL);
    pthread_mutex_lock(&s->lock);
    json_object_foreach(waiting, key, ready)
    {
        if (!json_at(result, "gated", key) && json_int_or(0, s->gates, key) < asked_us)
            json_object_del(s->gates, key);
    }
    pthread_mutex_unlock(&s->lock);
    sleeper_wake_activator(s);
    return RETRY_US;
}

/* ---- the server ---- */

/* Returns whether the agent is to keep the workload's Services gated. */
static bool wake_if_held(struct sleeper *s, const json_t *bound, const json_t *held)
{
    struct sleep_facts facts = {.workload = json_at(bound, "object"),
                                .unchanged_us = clock_mono_us() - json_int_or(0, bound, "since"),
                                .idle_us = INT64_MAX};
    const json_t *key;
    size_t i;
    json_array_foreach(json_at(bound, "services"), i, key)
    {
        facts.holds |= json_at(held, json_string_value(key)) != NULL;
        facts.has_endpoints |= json_bool_at(held, json_string_value(key));
    }
    int64_t left_us = sleep_plan_wake(&facts);
    if (left_us)
        return left_us != SLEEP_NEVER;
    return sleeper_set_condition(s, facts.workload, SLEEP_ACTIVE, SLEEP_ACTIVE_MESSAGE) == ERR_CONFLICT;
}

int remote_wake_serve(void *sleeper, const json_t *question, struct sink answer, struct err *err)
{
    struct sleeper *s = sleeper;
    json_auto_t *view = sleep_cache_read(s->cache), *result = json_pack("{s{}}", "gated");
    const json_t *bound, *key;
    const char *uid;
    size_t i;
    json_object_foreach(json_at(view, "workloads"), uid, bound)
    {
        if (!wake_if_held(s, bound, json_at(question, "held")))
            continue;
        json_array_foreach(json_at(bound, "services"), i, key)
            json_object_set_new(json_at(result, "gated"), json_string_value(key), json_true());
    }
    return peer_rpc_write_json(answer, result, err);
}
