/* What clients of the API get, judged while it happens. See check.h. */
#include "check.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

#include <string.h>

static bool partition_is_noticed(void)
{
    return world.partitioned && now_us() > world.episode->fork_us + NOTICED_US;
}

void check_answer(const struct sim_node *node, const struct space *space, const struct question *question,
                  const struct answer *answer)
{
    enum partition_policy policy = space ? space->policy : world.policy;
    bool healthy = !world.episode, taints = !strcmp(question->resource, "nodes");
    if (!healthy && !partition_is_noticed())
        return;
    if (healthy || taints || policy != PARTITION_STRICT || is_majority(node, policy, now_us()))
        check(WRITES_ACCEPTED, answer->status && answer->status < 500, "%s answers a write of %s with %d",
              node->name, question->resource, answer->status);
    else
        check(WRITES_REFUSED, answer->status == 503, "%s answers a write of %s with %d", node->name,
              question->resource, answer->status);
    if (answer_ok(answer) && !taints)
        check(WARNING, answer->warned == (!healthy && !has_quorum(node)),
              "%s answers a write of %s %s a warning", node->name, question->resource,
              answer->warned ? "with" : "without");
}

void check_binding(const struct sim_node *binder, const struct sim_node *target, const char *what)
{
    if (partition_is_noticed())
        check(BOUND_IN_REACH, side_of(binder) == side_of(target), "%s on %s, to %s", what, binder->name,
              target->name);
}

/* ---- a reader and watcher of ConfigMaps on each node ---- */

struct observer {
    struct client *client;
    struct wait_queue wake;
    bool changed;
};

static const struct space *series_space;
static const struct sim_node *series_writer;

void observer_expect(const struct space *space, const struct sim_node *writer)
{
    series_space = space;
    series_writer = writer;
}

static bool is_last_step(const json_t *first)
{
    return atoi(json_str_or_empty(first, "data", "step")) == SERIES_STEPS;
}

/* A node that was off has no branch of its own. It follows the others' history, with each step. */
static bool sees_merge(void)
{
    return series_space && !world.partitioned && !world.episode->off[node_here()->index];
}

static void on_configmap(void *arg, enum client_event event, const json_t *object)
{
    struct observer *o = arg;
    if (!sees_merge() || (event != CLIENT_ADDED && event != CLIENT_MODIFIED))
        return;
    const char *node = node_here()->name;
    if (!strcmp(kube_name(object), SERIES_SCRATCH))
        check(DELETED_STAYS_GONE, false, "a watch on %s gets a ConfigMap that was deleted", node);
    if (!strcmp(kube_name(object), SERIES_FIRST))
        check(RESULT_AT_ONCE, is_last_step(object), "a watch on %s gets step %s of a ConfigMap", node,
              json_str_or_empty(object, "data", "step"));
    o->changed = true;
    fiber_wake_all(&o->wake);
}

static void read_series(struct observer *o)
{
    json_auto_t *items = NULL;
    bool first = false, second = false;
    if (client_list(o->client, &kube_configmaps, series_space->name, NULL, NULL, &items, NULL))
        return;
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        first |= !strcmp(kube_name(item), SERIES_FIRST) && is_last_step(item);
        second |= !strcmp(kube_name(item), SERIES_SECOND);
    }
    if (series_space && (first || second))
        check(RESULT_AT_ONCE, first && second, "a list on %s has one of two ConfigMaps of %s",
              node_here()->name, series_writer->name);
}

static void *observe(void *arg)
{
    struct observer *o = arg;
    client_watch_start(o->client, &kube_configmaps, NULL, NULL, on_configmap, o);
    for (;;) {
        while (!o->changed)
            fiber_wait(&o->wake, NEVER);
        o->changed = false;
        if (series_space)
            read_series(o);
    }
    return NULL;
}

void observer_start(struct client *client)
{
    fiber_spawn(fiber_host(), observe,
                mem_dup(&(struct observer){.client = client}, sizeof(struct observer)));
}
