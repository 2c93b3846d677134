/*
 * The idler. On every node it samples connections. For the namespaces that this node is responsible for, it
 * also marks Services as on demand, and puts workloads to sleep.
 */
#include "sleep/sleep_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/thread.h"
#include "blob/peer_rpc.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "client/partition.h"
#include "codec/json.h"
#include "object/condition.h"
#include "object/selector/selector.h"

#include <string.h>
#include <sys/param.h>

#define SCAN_US \
    (5 * SLEEP_SECOND) /* half of the time for which the kernel keeps a connection after a reset */
#define RETRY_US (5 * SLEEP_SECOND)
#define PATIENCE_S 3
#define QUESTIONS_AT_ONCE 8
#define ANSWER_MAX 4096 /* bytes; an agent is not trusted */
#define CANNOT_HOLD "Node %s cannot hold connections: %s"
#define MIXED_RELEASES "A node runs a release before 0.8.0, which cannot hold connections."

/* Without a kind, the work goes to nodes of the newest release. */
static bool is_responsible(const struct sleeper *s, const json_t *object)
{
    const char *namespace = kube_namespace(object);
    return !*reconciler_stopping(s->idler) &&
           client_owns(s->options.reader, NULL, namespace, strlen(namespace)) &&
           merge_gate_is_open(s->options.reader, GATE_ACT, namespace);
}

/* ---- asking all nodes ---- */

struct survey {
    const struct sleeper *sleeper;
    const json_t *nodes, *question;
    struct answer {
        int64_t idle_us;
        struct err err;
    } * answers;
};

static json_t *pick_node(void *arg, json_t *node)
{
    (void)arg;
    return json_pack("{ss sb}", "name", kube_name(node), "agent", node_is_agent(node));
}

static bool runs_any(const char *node, const json_t *pods)
{
    for (size_t i = 0; i < json_array_size(pods); i++) {
        const json_t *pod = json_array_get(pods, i);
        if (kube_pod_active(pod) && !strcmp(json_str_or_empty(pod, "spec", "nodeName"), node))
            return true;
    }
    return false;
}

/* Appends the nodes to ask. Some agent of a fleet is always offline, so one counts only if it runs the pods.
 */
static int list_nodes(struct client *client, const json_t *pods, json_t *names, struct err *err)
{
    json_auto_t *nodes = NULL;
    const json_t *node;
    size_t i;
    int rc = client_list_picked(client, &kube_nodes, pick_node, NULL, &nodes, err);
    json_array_foreach(nodes, i, node)
    {
        const char *name = json_str_or_empty(node, "name");
        if (!json_bool_at(node, "agent") || client_liveness(client, name) == CLIENT_LIVE ||
            runs_any(name, pods))
            json_array_append_new(names, json_string(name));
    }
    return rc;
}

static void ask_node(void *arg, size_t i)
{
    const struct survey *survey = arg;
    struct peer_rpc_call *call = NULL;
    buf_auto struct buf text = BUF_INIT;
    struct err err;
    if (peer_rpc_ask(survey->sleeper->options.peers, json_string_value(json_array_get(survey->nodes, i)),
                     SLEEP_RPC, survey->question, PATIENCE_S, &call, &err) ||
        flow_read_text(peer_rpc_source(call), &text, ANSWER_MAX, &err) || peer_rpc_finish(call, &err))
        survey->answers[i].err = err;
    peer_rpc_hang_up(call);
    json_auto_t *result = json_parse(buf_str(&text), text.len, NULL);
    survey->answers[i].idle_us = MAX(json_int_or(0, result, "idleMicros"), 0);
}

static int unreachable(struct err *err, const char *node)
{
    return err_set(err, ERR_UNAVAILABLE, "Node %s does not answer, and may have connections to it.", node);
}

static int check_reachable(struct client *client, const json_t *nodes, struct err *err)
{
    struct partition_view side;
    const json_t *name;
    size_t i;
    json_array_foreach(nodes, i, name)
    {
        if (client_liveness(client, json_string_value(name)) == CLIENT_DOWN)
            return unreachable(err, json_string_value(name));
    }
    client_partition(client, NULL, &side);
    return side.reachable < side.members ? err_set(err, ERR_UNAVAILABLE, "A node is unreachable.") : 0;
}

/* Lowers *idle_us to the least answer. ERR_INVALID: a node could not hold connections. */
static int ask_nodes(const struct sleeper *s, const json_t *bound, const json_t *pods, int64_t *idle_us,
                     struct err *err)
{
    json_auto_t *nodes = json_array();
    if (list_nodes(s->options.reader, pods, nodes, err) || check_reachable(s->options.reader, nodes, err))
        return err->code;
    json_auto_t *question = json_pack("{sO sb}", "services", json_at(bound, "services"), "gated",
                                      sleep_plan_gates(json_at(bound, "object")));
    mem_auto struct answer *answers = mem_calloc(json_array_size(nodes) + 1, sizeof(*answers));
    struct survey survey = {s, nodes, question, answers};
    thread_parallel_for(THREAD("idler-ask"), json_array_size(nodes), QUESTIONS_AT_ONCE, ask_node, &survey);
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const char *node = json_string_value(json_array_get(nodes, i));
        if (answers[i].err.code == ERR_INVALID)
            return err_set(err, ERR_INVALID, CANNOT_HOLD, node, answers[i].err.message);
        if (answers[i].err.code)
            return unreachable(err, node);
        *idle_us = MIN(*idle_us, answers[i].idle_us);
    }
    return 0;
}

/* ERR_INVALID: a Service leads to its pods, but could not wake it. *pods is the caller's. */
static int check_tracked(struct client *client, const json_t *workload, json_t **pods, struct err *err)
{
    json_auto_t *services = NULL;
    buf_auto struct buf selector = BUF_INIT;
    selector_write(&selector, json_at(workload, "spec", "selector"));
    if (client_list(client, &kube_services, kube_namespace(workload), NULL, NULL, &services, err) ||
        client_list(client, &kube_pods, kube_namespace(workload), buf_str(&selector), NULL, pods, err))
        return err->code;
    const char *name = sleep_plan_untracked(workload, services, *pods);
    if (!name)
        return 0;
    return err_set(err, ERR_INVALID,
                   "Service %s selects a label that the pod template lacks, so it could not wake the pods.",
                   name);
}

/* The step may borrow err's message. */
static struct sleep_step step_by_answers(const struct sleeper *s, const json_t *bound, struct err *err)
{
    int64_t idle_us = INT64_MAX;
    json_auto_t *pods = NULL;
    int rc = check_tracked(s->options.reader, json_at(bound, "object"), &pods, err);
    if (rc == ERR_INVALID)
        return (struct sleep_step){SLEEP_UNTRACKED, err->message, .again_us = RETRY_US};
    rc = rc ?: ask_nodes(s, bound, pods, &idle_us, err);
    if (!rc)
        return sleep_plan_answered(json_at(bound, "object"), idle_us);
    return (struct sleep_step){rc == ERR_INVALID ? SLEEP_NODE_UNABLE : SLEEP_NODE_UNREACHABLE, err->message,
                               .again_us = RETRY_US};
}

/* ---- each of these returns how long until it is due again ---- */

static int64_t scan_if_due(struct sleeper *s)
{
    int64_t now_us = clock_mono_us();
    if (now_us >= s->scan_due_us && activity_scan(s))
        s->scan_due_us = now_us + SCAN_US;
    return now_us < s->scan_due_us ? s->scan_due_us - now_us : SLEEP_NEVER;
}

/* For a node that cannot hold connections. A member without a Node has no clients. */
static int64_t keep_awake(struct sleeper *s, const json_t *workload, const char *why)
{
    mem_auto char *message = mem_printf(CANNOT_HOLD, s->options.node_name, why);
    int rc = client_get_lean(s->options.reader, &kube_nodes, NULL, s->options.node_name, NULL, NULL)
                 ?: sleeper_set_condition(s, workload, SLEEP_NODE_UNABLE, message);
    return rc && rc != ERR_NOT_FOUND ? RETRY_US : SLEEP_NEVER;
}

/* *ask_at_us: the nodes are not asked before then, unless connections are being held. */
static int64_t sync_workload(struct sleeper *s, const json_t *bound, bool mixed, int64_t *ask_at_us)
{
    const json_t *workload = json_at(bound, "object");
    int64_t now_us = clock_mono_us();
    const struct sleep_facts facts = {.workload = workload,
                                      .refusal = mixed ? MIXED_RELEASES : json_str(bound, "refusal"),
                                      .unchanged_us = now_us - json_int_or(0, bound, "since"),
                                      .idle_us = activity_idle_us(s, json_at(bound, "services"))};
    struct sleep_step step = sleep_plan_idle(&facts);
    struct err err;
    if (!step.ask)
        *ask_at_us = 0;
    if (!step.ask && !step.reason) /* it sleeps */
        return activator_check(s, &err) ? keep_awake(s, workload, err.message) : step.again_us;
    if (!is_responsible(s, workload))
        return RETRY_US;
    if (now_us < *ask_at_us && !sleep_plan_gates(workload))
        return *ask_at_us - now_us;
    if (step.ask) {
        step = step_by_answers(s, bound, &err);
        *ask_at_us = step.again_us == SLEEP_NEVER ? 0 : clock_mono_us() + step.again_us;
    }
    return sleeper_set_condition(s, workload, step.reason, step.message) ? RETRY_US : step.again_us;
}

/* The Services of a workload that has lost its annotation go on holding connections while its pods start. */
static int64_t retire_workload(const struct sleeper *s, const json_t *bound)
{
    const json_t *workload = json_at(bound, "object");
    int64_t linger_us = sleep_is_rolled_out(workload) ? RETRY_US : SLEEP_HOLD_S * SLEEP_SECOND;
    int64_t left_us = json_int_or(0, bound, "since") + linger_us - clock_mono_us();
    if (left_us > 0)
        return left_us;
    sleep_cache_forget(s->cache, kube_uid(workload));
    return SLEEP_NEVER;
}

static int64_t sync_workloads(struct sleeper *s, json_t *workloads)
{
    json_auto_t *before = s->postponed;
    int64_t next_us = SLEEP_NEVER;
    const json_t *bound;
    const char *uid;
    bool mixed = json_object_size(workloads) && s->options.has_older_member(s->options.arg);
    s->postponed = json_object();
    json_object_foreach(workloads, uid, bound)
    {
        int64_t ask_at_us = json_int_or(0, before, uid);
        int64_t again_us = sleep_idle_after_us(json_at(bound, "object"))
                               ? sync_workload(s, bound, mixed, &ask_at_us)
                               : retire_workload(s, bound);
        json_set_int(s->postponed, uid, ask_at_us);
        if (ask_at_us) /* a node may have been slow to answer */
            scan_if_due(s);
        next_us = MIN(next_us, again_us);
    }
    return mixed ? MIN(next_us, RETRY_US) : next_us;
}

/* images NULL: it wakes no workload. */
static void mark_service(const struct sleeper *s, const json_t *service, const char *images)
{
    const struct condition conditions[] = {
        {SLEEP_ON_DEMAND_SERVICE, true, "ScaleToZero", "Connections wait while its workload wakes."},
        {SLEEP_ON_DEMAND_IMAGES, true, "ScaleToZero", images}};
    json_auto_t *copy = json_deep_copy(service);
    for (size_t i = 0; i < sizeof(conditions) / sizeof(*conditions); i++) {
        if (images)
            condition_set(copy, &conditions[i], clock_wall_us());
        else
            condition_remove(copy, conditions[i].type);
    }
    client_update(s->options.writer, &kube_services, "status", copy, NULL, NULL);
}

static int64_t sync_services(const struct sleeper *s, const json_t *view)
{
    json_auto_t *wanted = sleep_plan_services(json_at(view, "workloads"));
    int64_t next_us = SLEEP_NEVER;
    const json_t *item;
    const char *key;
    json_object_foreach(json_at(view, "services"), key, item)
    {
        const char *images = json_str(wanted, key);
        if (sleep_service_is_on_demand(item) == (images != NULL) &&
            !strcmp(sleep_service_images(item), images ?: ""))
            continue;
        if (is_responsible(s, item))
            mark_service(s, item, images);
        next_us = RETRY_US;
    }
    return next_us;
}

int64_t idler_pass(void *sleeper)
{
    struct sleeper *s = sleeper;
    if (s->options.server)
        return scan_if_due(s);
    sleep_cache_watch_all(s->cache);
    json_auto_t *view = sleep_cache_read(s->cache);
    int64_t services_us = sync_services(s, view);
    int64_t workloads_us = sync_workloads(s, json_at(view, "workloads"));
    int64_t scan_us = scan_if_due(s);
    return MIN(scan_us, MIN(services_us, workloads_us));
}
