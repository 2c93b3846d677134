/*
 * See haproxy_conditions.h. Conditions and overrides are two passes of the same form. Each has a variable
 * with the number of the best match so far, and a rule for each entry that lowers it. The entries are sorted,
 * so after the first that holds, all others fail at their first comparison.
 */
#include "ingress/haproxy_conditions.h"

#include "base/mem.h"
#include "codec/json.h"
#include "ingress/haproxy_tests.h"

#define RULE "  http-request "
#define CONDITIONS "conditions.map"
#define OVERRIDES "overrides.map"

json_t *haproxy_choice(const struct ingress_plan *plan, const json_t *item, size_t number)
{
    buf_auto struct buf text = BUF_INIT;
    buf_printf(&text, "%s:%zu", json_str_or_empty(item, "backend"), number);
    if (json_at(item, "rank"))
        buf_printf(&text, ":%d", (int)json_int_or(0, item, "rank"));
    if (json_at(item, "order") && json_array_size(plan->overrides))
        buf_printf(&text, ":%d:%s", (int)json_int_or(0, item, "order"), json_str_or_empty(item, "namespace"));
    return json_string(text.data);
}

/* Holds while the request has no better match. The caller frees it. */
static char *scope_of(const json_t *entry, const char *variable)
{
    return mem_printf(" { var(txn.%s) -m int gt %d }", variable, (int)json_int_or(0, entry, variable));
}

static void put_pass(struct buf *out, const json_t *entries, const char *variable, json_t *defined)
{
    const json_t *entry;
    size_t i;
    json_array_foreach(entries, i, entry)
    {
        mem_auto char *scope = scope_of(entry, variable);
        haproxy_prepare_tests(out, entry, scope, defined);
        buf_printf(out, RULE "set-var(txn.%s) int(%d) if%s", variable, (int)json_int_or(0, entry, variable),
                   scope);
        haproxy_put_tests(out, entry, false);
    }
}

void haproxy_put_conditions(struct buf *out, const struct ingress_plan *plan)
{
    json_auto_t *defined = json_object();
    if (!ingress_plan_has_ranks(plan))
        return;
    buf_puts(out, RULE "set-var(txn.rank) var(txn.route),field(3,:),add(0)\n" /**/
             RULE "set-var(txn.choice) var(txn.route)\n");
    put_pass(out, plan->conditions, "rank", defined);
    if (json_array_size(plan->conditions))
        buf_puts(out, RULE "set-var(txn.choice) var(txn.rank),map_str(" CONDITIONS ")\n" /**/
                 RULE "set-var(txn.to) var(txn.choice),field(1,:)\n");
    if (!json_array_size(plan->overrides))
        return;
    buf_puts(out, RULE "set-var(txn.order) var(txn.choice),field(4,:),add(0)\n");
    put_pass(out, plan->overrides, "order", defined);
    buf_puts(out, RULE "set-var(txn.to) var(txn.order),map_str(" OVERRIDES ")\n");
}

static void put_folded_pass(struct buf *out, const json_t *entries, const char *variable, const char *when)
{
    const json_t *entry;
    size_t i;
    json_array_foreach(entries, i, entry)
    {
        const bool guarded = json_bool_at(entry, "guarded");
        mem_auto char *scope = scope_of(entry, variable);
        buf_printf(out, RULE "deny deny_status %d if %s%s", guarded ? 503 : 400, guarded ? when : "ambiguous",
                   scope);
        haproxy_put_tests(out, entry, true);
    }
}

void haproxy_put_folded_conditions(struct buf *out, const struct ingress_plan *plan, const char *when)
{
    put_folded_pass(out, plan->conditions, "rank", when);
    put_folded_pass(out, plan->overrides, "order", when);
}

void haproxy_put_splits(struct buf *out, const char *rule, const struct ingress_plan *plan,
                        const json_t *used)
{
    const char *name;
    const json_t *parts, *part;
    size_t i;
    if (json_object_size(plan->splits))
        buf_printf(out, "%sset-var(txn.draw) rand(%d) if { var(txn.to) -m beg " ROUTING_SPLIT_PREFIX " }\n",
                   rule, ROUTING_SPLIT_RANGE);
    json_object_foreach(plan->splits, name, parts)
    {
        json_array_foreach(!used || json_object_get(used, name) ? parts : NULL, i, part) buf_printf(
            out, "%sset-var(txn.to) str(%s) if { var(txn.draw) -m int lt %d } { var(txn.to) -m str %s }\n",
            rule, json_str(part, "backend"), (int)json_int_or(0, part, "below"), name);
    }
}

void haproxy_add_condition_maps(json_t *files, const struct ingress_plan *plan)
{
    buf_auto struct buf conditions = BUF_INIT, overrides = BUF_INIT;
    const json_t *entry;
    size_t i;
    json_array_foreach(plan->conditions, i, entry)
    {
        json_auto_t *choice = haproxy_choice(plan, entry, 0);
        buf_printf(&conditions, "%d %s\n", (int)json_int_or(0, entry, "rank"), json_or_empty_(choice));
    }
    json_array_foreach(plan->overrides, i, entry)
        buf_printf(&overrides, "%d %s\n", (int)json_int_or(0, entry, "order"), json_str(entry, "backend"));
    if (conditions.len)
        json_set_str(files, CONDITIONS, conditions.data);
    if (overrides.len)
        json_set_str(files, OVERRIDES, overrides.data);
}
