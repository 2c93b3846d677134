/*
 * Measures an Oracle. Each witness keeps one pod running and reads its log, so a reading starts no container
 * and writes nothing, and a sensor that hangs blocks nobody.
 */
#include "witness/witness_internal.h"

#include "witness/oracle_plan.h"

#include <errno.h>
#include <unistd.h>

#define LOG_LINES 10
#define LOG_BYTES 16384
#define FRESH_INTERVALS 2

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
    if (client_owns(reader, &kube_oracles, uid, strlen(uid)))
        delete_unwanted(pass, nodes);
    return 0;
}

static int read_pod(const struct pass *pass, const json_t *pod, json_t **values, struct err *err)
{
    const struct witness_options *o = &pass->w->o;
    int64_t fresh_s = FRESH_INTERVALS * json_int_or(0, pass->object, "spec", "everySeconds"), reading;
    const json_t *container =
        json_array_get(json_at(pass->object, "spec", "template", "spec", "containers"), 0);
    struct api_pod_log_options options = {.container = json_str_or_empty(container, "name"),
                                          .tail_lines = LOG_LINES,
                                          .limit_bytes = LOG_BYTES,
                                          .since_time_us = clock_wall_us() - fresh_s * SECOND_US};
    json_auto_t *copy = json_deep_copy(pod); /* the kubelet keeps it on another thread */
    int fd;
    if (!o->kubelet || o->kubelet_ops->logs(o->kubelet, copy, &options, &fd, err))
        return err_set(err, ERR_UNAVAILABLE, "pod %s is not running", kube_name(pod));
    mem_auto char *output = mem_alloc(LOG_BYTES);
    size_t len = 0;
    for (ssize_t n; (n = TEMP_FAILURE_RETRY(read(fd, output + len, LOG_BYTES - len))) > 0;)
        len += (size_t)n;
    close(fd);
    if (!oracle_reading(&reading, output, len))
        return err_set(err, ERR_INVALID, "pod %s has printed no number in the last %lld s", kube_name(pod),
                       (long long)fresh_s);
    *values = json_pack("[I]", (json_int_t)reading);
    return 0;
}

static int measure(struct pass *pass, json_t **values, struct err *err)
{
    const struct witness_options *o = &pass->w->o;
    json_auto_t *wanted = oracle_pod(pass->object, o->node_name);
    for (size_t i = 0; i < json_array_size(pass->round->targets); i++) {
        const json_t *pod = json_array_get(pass->round->targets, i);
        if (!strcmp(kube_name(pod), kube_name(wanted)))
            return read_pod(pass, pod, values, err);
    }
    struct client_request create = {.verb = CLIENT_CREATE,
                                    .resource = kube_pods,
                                    .namespace = pass->observed->namespace,
                                    .body = wanted,
                                    .field_manager = WITNESS_MANAGER};
    return o->request_as(o->arg, json_at(pass->object, "spec", "author"), &create, err)
               ?: err_set(err, ERR_UNAVAILABLE, "pod %s is not running", kube_name(wanted));
}

const struct witness_kind witness_oracles = {
    .resource = &kube_oracles,
    .prepare = prepare,
    .measure = measure,
    .is_change = oracle_is_change,
    .summarize = oracle_summarize,
};
