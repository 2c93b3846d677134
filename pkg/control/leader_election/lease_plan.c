/*
 * The lease rules that prevent two leaders in a Strict ComponentNetwork: a leader needs promises from more
 * than half of the voting nodes, and a node promises to one pod at a time and keeps the promise for longer
 * than the leader relies on it. See plan.h.
 */
#include "leader_election/plan.h"

#include <stdio.h>

void lease_holder(char out[LEASE_HOLDER_MAX], const json_t *network)
{
    snprintf(out, LEASE_HOLDER_MAX, "%.64s %lld", network_leader_uid(network),
             (long long)json_int_or(0, network, "status", "term"));
}

static size_t count_voters(const json_t *nodes, bool only_live)
{
    const char *name;
    json_t *node;
    size_t count = 0;
    json_object_foreach((json_t *)nodes, name, node)
    {
        count += json_bool_at(node, "votes") && (!only_live || json_bool_at(node, "live"));
    }
    return count;
}

size_t lease_majority(const json_t *nodes)
{
    return count_voters(nodes, false) / 2 + 1;
}

size_t lease_live_voters(const json_t *nodes)
{
    return count_voters(nodes, true);
}

bool lease_has_majority(const json_t *nodes)
{
    return lease_live_voters(nodes) >= lease_majority(nodes);
}

/* Requests may arrive out of order. */
static bool follows_on(const json_t *question, const json_t *promise)
{
    return plan_says(json_str_or_empty(question, "asker"), promise, "asker") &&
           json_int_or(0, question, "number") > json_int_or(0, promise, "number");
}

/* The same holder may have got a promise since, by the node's next process. */
static bool has_ended(const json_t *question, const char *key, const json_t *promise)
{
    return json_equal(json_at(question, "ended", key), json_at(promise, "holder")) &&
           json_equal(json_at(question, "process"), json_at(promise, "process"));
}

void promises_withhold(const json_t *promises, json_t *granted, int64_t reseated_us, int64_t now_us)
{
    const char *key;
    json_t *holder;
    void *next;
    if (!reseated_us || now_us >= reseated_us + PROMISE_US)
        return;
    json_object_foreach_safe(granted, next, key, holder)
    {
        if (!json_equal(holder, json_at(promises, key, "holder")))
            json_object_del(granted, key);
    }
}

void promises_grant(json_t *promises, const json_t *question, json_t *granted, int64_t now_us)
{
    const char *key;
    json_t *promise, *holder;
    void *next;
    json_object_foreach_safe(promises, next, key, promise)
    {
        bool given_up = follows_on(question, promise) &&
                        !json_equal(json_at(question, "claims", key), json_at(promise, "holder"));
        if (given_up || has_ended(question, key, promise) || json_int_or(0, promise, "until") <= now_us)
            json_object_del(promises, key);
    }
    json_object_foreach_safe(granted, next, key, holder)
    {
        if (json_at(promises, key) && !follows_on(question, json_at(promises, key)))
            json_object_del(granted, key);
        else
            json_object_set_new(promises, key,
                                json_pack("{ss ss* ss sI sI}", "holder", json_or_empty_(holder), "process",
                                          json_str(question, "process"), "asker",
                                          json_str_or_empty(question, "asker"), "number",
                                          (json_int_t)json_int_or(0, question, "number"), "until",
                                          (json_int_t)now_us + PROMISE_US));
    }
}
