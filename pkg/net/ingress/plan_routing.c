/* The ranks and the splits of routing.h, for all kinds of routes. See plan_internal.h. */
#include "ingress/plan_internal.h"

#include "base/mem.h"

#define BYTES_PER_TEST_BYTE 40

int64_t planning_condition_cost(const json_t *tests)
{
    int64_t bytes =
        ROUTING_RULE_BYTES + ((int64_t)json_dumpb(tests, NULL, 0, JSON_COMPACT) * BYTES_PER_TEST_BYTE);
    const json_t *test;
    size_t i;
    json_array_foreach(tests, i, test)
    {
        if (json_at(test, "pattern") || routing_test_type(test) == TEST_ANY_PARAMETER)
            bytes += ROUTING_PATTERN_BYTES;
    }
    return bytes;
}

/* Equal splits share a name, so a rule costs the same at any number of hosts and listeners. */
json_t *planning_add_split(struct planning *p, const json_t *shares)
{
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *split = json_array();
    char digest[FINGERPRINT_MAX];
    const json_t *share;
    double total = 0, sum = 0;
    size_t i;
    if (json_array_size(shares) == 1)
        return json_incref(json_at(json_array_get(shares, 0), "backend"));
    json_array_foreach(shares, i, share) total += json_number_value(json_at(share, "weight"));
    json_array_foreach(shares, i, share)
    {
        sum += json_number_value(json_at(share, "weight"));
        json_array_append_new(split, json_pack("{sO sI}", "backend", json_at(share, "backend"), "below",
                                               (json_int_t)(sum / total * ROUTING_SPLIT_RANGE)));
    }
    json_dump_buf(&text, split);
    fingerprint(digest, text.data, text.len);
    mem_auto char *name = mem_printf(ROUTING_SPLIT_PREFIX "%s", digest);
    if (!json_object_get(p->plan->splits, name) &&
        !planning_charge(p, "served", ROUTING_RULE_BYTES * (int64_t)json_array_size(split), p->limit))
        return NULL;
    json_object_set(p->plan->splits, name, split);
    return json_string(name);
}

/* ---- ranks ---- */

static int by_criteria(const void *a, const void *b)
{
    const struct planning_ranked *x = a, *y = b;
    for (size_t i = 0; i < sizeof(x->criteria) / sizeof(*x->criteria); i++)
        if (x->criteria[i] != y->criteria[i])
            return x->criteria[i] > y->criteria[i] ? -1 : 1;
    return 0;
}

void planning_rank(struct planning_ranked *all, size_t count, const char *member)
{
    qsort(all, count, sizeof(*all), by_criteria);
    for (size_t i = 0; i < count; i++)
        json_set_int(all[i].item, member, (int64_t)i + 1);
}

/* haproxy looks routes up from the last to the first. */
enum tier { TIER_NO_HOST, TIER_GATEWAY, TIER_WILDCARD, TIER_HOST };

/* The matches of Gateways have been ranked among each other. */
static struct planning_ranked criteria_of(json_t *item, const char *route, size_t index)
{
    if (json_at(item, "rank"))
        return (struct planning_ranked){item, {TIER_GATEWAY, -json_int_or(0, item, "rank")}};
    const char *place = strchr(route, ':') + 1;
    const enum tier tier = *place == '/' ? TIER_NO_HOST : *place == '*' ? TIER_WILDCARD : TIER_HOST;
    return (struct planning_ranked){item, {tier, (int64_t)strlen(strchr(place, '/')), -(int64_t)index}};
}

/* Conditions are listed first, so one wins over the route with the same host and path. */
void planning_finish_ranks(struct planning *p)
{
    struct ingress_plan *plan = p->plan;
    if (!ingress_plan_has_ranks(plan))
        return;
    json_auto_t *conditions = plan->conditions;
    mem_auto struct planning_ranked *all =
        mem_calloc(json_array_size(conditions) + json_object_size(plan->routes) + 1, sizeof(*all));
    const char *route;
    json_t *item;
    size_t count;
    json_array_foreach(conditions, count, item) all[count] =
        criteria_of(item, json_str_or_empty(item, "route"), count);
    json_object_foreach(plan->routes, route, item)
    {
        all[count] = criteria_of(item, route, count);
        count++;
    }
    planning_rank(all, count, "rank");
    plan->conditions = json_array();
    for (size_t i = 0; i < count; i++) {
        plan->host_ranks += all[i].criteria[0] > TIER_GATEWAY;
        if (json_at(all[i].item, "tests"))
            json_array_append(plan->conditions, all[i].item);
    }
}

bool ingress_plan_has_ranks(const struct ingress_plan *plan)
{
    return json_object_size(plan->sockets) || json_array_size(plan->conditions) ||
           json_array_size(plan->overrides);
}
