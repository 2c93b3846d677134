/*
 * Measures an Oracle. Each witness keeps one pod running and reads its log, so a reading starts no container
 * and writes nothing, and a sensor that hangs blocks nobody.
 */
#include "witness/witness_internal.h"

#include "witness/oracle_plan.h"
#include "witness/sensor.h"

#define FRESH_INTERVALS 2
#define AGENT_S 3

static bool is_wanted(const struct pass *pass, const json_t *pod, const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        json_auto_t *wanted = oracle_pod(pass->object, json_or_empty_(json_array_get(nodes, i)));
        if (!strcmp(kube_name(wanted), kube_name(pod)))
            return !kube_pod_terminal(pod);
    }
    return false;
}

/* A deletion that fails is repeated in the next slot. */
static void delete_unwanted(const struct pass *pass, const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(pass->round->targets); i++) {
        const json_t *pod = json_array_get(pass->round->targets, i);
        if (kube_deleting(pod) || !kube_controlled_by(pod, pass->observed->uid) ||
            is_wanted(pass, pod, nodes))
            continue;
        json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(pod));
        struct err err;
        client_delete(pass->w->o.writer, &kube_pods, kube_namespace(pod), kube_name(pod), options, &err);
    }
}

static int prepare(struct pass *pass, struct err *err)
{
    struct client *reader = pass->w->o.reader;
    const char *uid = pass->observed->uid;
    json_auto_t *all = NULL;
    if (client_list(reader, &kube_nodes, NULL, NULL, NULL, &all, err) ||
        kube_list_owned(reader, &kube_pods, pass->observed->namespace, uid, &pass->round->targets, err))
        return err->code;
    json_auto_t *nodes = oracle_nodes(&pass->subject, all, pass->round->targets),
                *tolerances = oracle_tolerances(pass->object);
    pass->round->statement = observation_statement(&pass->subject, pass->round->slot, nodes, tolerances);
    json_decref(pass->round->unlisted);
    pass->round->unlisted = oracle_unlisted_agents(&pass->subject, all);
    if (client_owns(reader, &kube_oracles, uid, strlen(uid)))
        delete_unwanted(pass, nodes);
    return 0;
}

static const char *container_of(const struct pass *pass)
{
    const json_t *containers = json_at(pass->object, "spec", "template", "spec", "containers");
    return json_str_or_empty(json_array_get(containers, 0), "name");
}

static int64_t fresh_s(const struct pass *pass)
{
    return FRESH_INTERVALS * json_int_or(0, pass->object, "spec", "everySeconds");
}

/* Borrowed. NULL, with err: the node has none yet, and it is created. */
static const json_t *ensure_pod(const struct pass *pass, const char *node, struct err *err)
{
    const struct witness_options *o = &pass->w->o;
    json_auto_t *wanted = oracle_pod(pass->object, node);
    for (size_t i = 0; i < json_array_size(pass->round->targets); i++) {
        const json_t *pod = json_array_get(pass->round->targets, i);
        if (!strcmp(kube_name(pod), kube_name(wanted)))
            return pod;
    }
    struct client_request create = {.verb = CLIENT_CREATE,
                                    .resource = kube_pods,
                                    .namespace = pass->observed->namespace,
                                    .body = wanted,
                                    .field_manager = WITNESS_MANAGER};
    int rc = o->request_as(o->arg, json_at(pass->object, "spec", "author"), &create, err);
    if (!rc || rc == ERR_EXISTS)
        err_set(err, ERR_UNAVAILABLE, "pod %s is not running", kube_name(wanted));
    return NULL;
}

static int measure(struct pass *pass, json_t **values, struct err *err)
{
    const struct witness_options *o = &pass->w->o;
    const json_t *pod = ensure_pod(pass, o->node_name, err);
    const struct sensor sensor = {.kubelet_ops = o->kubelet_ops, .kubelet = o->kubelet};
    return pod ? sensor_read(&sensor, pod, container_of(pass), fresh_s(pass), values, err) : err->code;
}

int oracle_ask_agent(const struct pass *pass, const char *agent, json_t **signature, struct err *err)
{
    const json_t *pod = ensure_pod(pass, agent, err);
    struct peer_rpc_call *call = NULL;
    if (!pod)
        return err->code;
    json_auto_t *question = json_pack(
        "{s{s{ss ss}} ss ss sI so}", "oracle", "metadata", "namespace", pass->observed->namespace, "uid",
        pass->observed->uid, "pod", kube_name(pod), "container", container_of(pass), "freshSeconds",
        (json_int_t)fresh_s(pass), "statement", json_deep_copy(pass->round->statement));
    int64_t deadline_us = clock_mono_us() + AGENT_S * SECOND_US;
    int rc = peer_rpc_ask(pass->w->o.rpc, agent, SENSOR_SERVICE, question, AGENT_S, &call, err);
    if (!rc) {
        peer_rpc_set_deadline(call, deadline_us);
        rc = peer_rpc_read_json(peer_rpc_source(call), signature, err);
    }
    peer_rpc_hang_up(call);
    return rc;
}

const struct witness_kind witness_oracles = {
    .resource = &kube_oracles,
    .prepare = prepare,
    .measure = measure,
    .is_change = oracle_is_change,
    .summarize = oracle_summarize,
};
