/* See policy_limit.h. */
#include "proxy/policy_limit.h"

#include "base/mem.h"
#include "codec/json.h"

#include <string.h>

#define ALL "*" /* no namespace's name */

static int64_t cost_of(const json_t *rules)
{
    const json_t *rule, *peer;
    size_t count = 0, i, k;
    json_array_foreach(rules, i, rule)
    {
        const json_t *peers = json_at(rule, "from") ?: json_at(rule, "to");
        count += 2 + json_array_size(json_at(rule, "ports"));
        json_array_foreach(peers, k, peer) count += 2 + json_array_size(json_at(peer, "ipBlock", "except"));
    }
    return (int64_t)count * POLICY_RULE_COST;
}

static int compare_turns(const void *left, const void *right)
{
    const struct policy_turn *a = left, *b = right;
    return a->cost == b->cost ? strcmp(a->name, b->name) : a->cost < b->cost ? -1 : 1;
}

struct policy_turn *policy_turns(json_t *policies, const char *direction)
{
    struct policy_turn *turns = mem_calloc(json_object_size(policies) + 1, sizeof(*turns));
    size_t count = 0;
    const char *name;
    json_t *policy;
    json_object_foreach(policies, name, policy)
    {
        turns[count++] = (struct policy_turn){name, policy, cost_of(json_at(policy, "spec", direction))};
    }
    qsort(turns, count, sizeof(*turns), compare_turns);
    return turns;
}

bool policy_limit_take(json_t *used, const char *namespace, int64_t cost)
{
    int64_t all = json_int_or(0, used, ALL) + cost, own = json_int_or(0, used, namespace) + cost;
    if (all > POLICY_ROOM || own > POLICY_NAMESPACE_ROOM)
        return false;
    json_set_int(used, ALL, all);
    json_set_int(used, namespace, own);
    return true;
}
