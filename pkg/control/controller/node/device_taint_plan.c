/* See device_taint_plan.h. */
#include "controller/node/device_taint_plan.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helpers/device_taints.h"
#include "helpers/dra.h"

#include <sys/param.h>

static bool evicts(const json_t *taint)
{
    return !strcmp(json_str_or_empty(taint, "effect"), "NoExecute");
}

static void add_slice(json_t *tainted, const json_t *slice)
{
    size_t i, k;
    json_t *device, *taint;
    json_array_foreach(json_at(slice, "devices"), i, device)
    {
        mem_auto char *id = dra_id_in_slice(slice, device);
        json_array_foreach(json_at(device, "taints"), k, taint)
        {
            if (evicts(taint))
                json_array_append(json_array_ensure(tainted, id), taint);
        }
    }
}

static void add_slices(json_t *tainted, const json_t *slices)
{
    json_auto_t *pools = dra_pools(slices);
    json_t *pool;
    const char *id;
    json_object_foreach(pools, id, pool)
    {
        for (size_t i = 0; i < json_array_size(pool); i++)
            add_slice(tainted, json_array_get(pool, i));
    }
}

/* A node may publish slices under any names, so they count only for its own devices. */
json_t *device_taints_of_slices(const json_t *slices)
{
    json_auto_t *by_node = json_object();
    json_t *all = json_object(), *item;
    const char *node;
    size_t i;
    json_array_foreach(slices, i, item)
        json_array_append(json_array_ensure(by_node, json_str_or_empty(item, "spec", "nodeName")), item);
    json_object_foreach(by_node, node, item)
    {
        json_auto_t *tainted = json_object();
        add_slices(tainted, item);
        if (json_object_size(tainted))
            json_object_set(all, node, tainted);
    }
    return all;
}

/* The node that an allocation names; "": none. */
static const char *node_of(const json_t *claim)
{
    const json_t *term =
        json_array_get(json_at(claim, "status", "allocation", "nodeSelector", "nodeSelectorTerms"), 0);
    for (size_t i = 0; i < json_array_size(json_at(term, "matchFields")); i++) {
        const json_t *field = json_array_get(json_at(term, "matchFields"), i);
        if (!strcmp(json_str_or_empty(field, "operator"), "In"))
            return json_or_empty_(json_array_get(json_at(field, "values"), 0));
    }
    return "";
}

/* Releases before 0.10.0 did not copy them from the request into its results. */
static const json_t *tolerations_of(const json_t *claim, const json_t *result)
{
    const char *name = json_str_or_empty(result, "request"), *slash = strchr(name, '/');
    size_t i, k;
    json_t *request, *alternative;
    json_array_foreach(json_at(claim, "spec", "devices", "requests"), i, request)
    {
        if (json_at(result, "tolerations") || !dra_request_within(name, json_str_or_empty(request, "name")))
            continue;
        if (!slash)
            return json_at(request, "exactly", "tolerations");
        json_array_foreach(json_at(request, "firstAvailable"), k, alternative)
        {
            if (!strcmp(json_str_or_empty(alternative, "name"), slash + 1))
                return json_at(alternative, "tolerations");
        }
    }
    return json_at(result, "tolerations");
}

static int64_t earlier(int64_t due_us, const json_t *taint, const json_t *claim, const json_t *result)
{
    int64_t own_us = device_taint_deadline_us(taint, tolerations_of(claim, result));
    return MIN(due_us, own_us);
}

/* Whatever the rule's effect is. */
static int64_t deadline_by_rule(const json_t *claim, const json_t *rule)
{
    int64_t due_us = INT64_MAX;
    for (size_t i = 0; i < json_array_size(dra_results(claim)); i++) {
        const json_t *result = json_array_get(dra_results(claim), i);
        if (device_rule_selects(rule, device_of_result(result)))
            due_us = earlier(due_us, json_at(rule, "spec", "taint"), claim, result);
    }
    return due_us;
}

int64_t device_taint_eviction_us(const json_t *claim, const json_t *of_slices, const json_t *rules)
{
    int64_t due_us = INT64_MAX;
    size_t i, k;
    json_t *item, *taint;
    json_array_foreach(dra_results(claim), i, item)
    {
        struct device_name name = device_of_result(item);
        mem_auto char *id = dra_device_id(name.driver, name.pool, name.device);
        json_array_foreach(json_at(of_slices, "", id), k, taint) due_us = earlier(due_us, taint, claim, item);
        json_array_foreach(json_at(of_slices, node_of(claim), id), k, taint) due_us =
            earlier(due_us, taint, claim, item);
    }
    json_array_foreach(rules, i, item)
    {
        int64_t own_us = evicts(json_at(item, "spec", "taint")) ? deadline_by_rule(claim, item) : INT64_MAX;
        due_us = MIN(due_us, own_us);
    }
    return due_us;
}

size_t device_taint_pods_affected(const json_t *rule, const json_t *claims)
{
    json_auto_t *pods = json_object();
    size_t i, k;
    json_t *claim, *consumer;
    json_array_foreach(claims, i, claim)
    {
        if (deadline_by_rule(claim, rule) == INT64_MAX)
            continue;
        json_array_foreach(json_at(claim, "status", "reservedFor"), k, consumer)
        {
            if (dra_consumer_is_pod(consumer))
                json_object_set_new(pods, json_str_or_empty(consumer, "uid"), json_true());
        }
    }
    return json_object_size(pods);
}
