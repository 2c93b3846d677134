/*
 * The reconciler of the ComponentNetworks that this node is responsible for: writes their members, the
 * leader, the leader's label, and the assignment of Works.
 */
#include "leader_election/component_internal.h"

#include "client/merge_gate.h"
#include "object/condition.h"
#include "object/selector/selector.h"

#define WITNESSES 2
#define FIRST_CONTACT_US (3 * SECOND_US) /* after its start, no peer counts as down */
#define RECHECK_MIN_US (SECOND_US / 10)
#define RETRY_MAX_US (60 * SECOND_US)

struct round {
    struct components *c;
    json_t *networks, *nodes;
    json_t *queues; /* the open Works, by the key of their network */
    struct plan_time time;
    bool recheck, failed;
    struct err err;
};

/* A conflict needs no retry: the change that caused it has woken the reconciler. */
static bool succeeded(struct round *r, int rc)
{
    if (rc && rc != ERR_CONFLICT && rc != ERR_NOT_FOUND) {
        log_warn("component", "%s", r->err.message);
        r->failed = true;
    }
    return !rc;
}

static bool owns(const struct round *r, const char *key)
{
    return client_owns(r->c->o.client, &component_networks, key, strlen(key));
}

static const json_t *network_named(const struct round *r, const char *wanted)
{
    for (size_t i = 0; i < json_array_size(r->networks); i++) {
        char key[KUBE_KEY_MAX];
        kube_key(key, json_array_get(r->networks, i));
        if (!strcmp(key, wanted))
            return json_array_get(r->networks, i);
    }
    return NULL;
}

/* ---- indirect probes: one broken link does not cause a failover ---- */

int reconciler_answer(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct components *c = arg;
    json_auto_t *said = json_pack(
        "{sb}", "live", client_liveness(c->o.client, json_str_or_empty(question, "node")) == CLIENT_LIVE);
    return peer_rpc_write_json(answer, said, err);
}

static bool others_reach(struct round *r, const char *missing)
{
    json_auto_t *question = json_pack("{ss}", "node", missing);
    const char *name;
    json_t *node;
    int asked = 0;
    json_object_foreach(r->nodes, name, node)
    {
        json_auto_t *said = NULL;
        if (json_bool_at(node, "live") && json_bool_at(node, "serves") &&
            strcmp(name, r->c->o.node_name) != 0 && asked++ < WITNESSES &&
            !peer_rpc_ask_json(r->c->o.peers, name, SERVICE_WITNESS, question, 2, &said, &r->err) &&
            json_bool_at(said, "live"))
            return true;
    }
    return false;
}

static void probe_indirectly(struct round *r, const json_t *members)
{
    for (size_t i = 0; i < json_array_size(members); i++) {
        const char *name = json_str_or_empty(json_array_get(members, i), "node");
        json_t *node = json_at(r->nodes, name);
        if (!node || json_bool_at(node, "live") || json_at(node, "maybeLive"))
            continue;
        bool maybe_live = clock_mono_us() < r->c->started_us + FIRST_CONTACT_US || others_reach(r, name);
        json_object_set_new(node, "maybeLive", json_boolean(maybe_live));
        r->recheck |= maybe_live;
    }
}

/* ---- a network ---- */

/* All that it selects, but those of older networks. */
static int read_pods(struct round *r, const json_t *network, json_t **pods)
{
    buf_auto struct buf selector = BUF_INIT;
    selector_write(&selector, json_at(network, "spec", "selector"));
    int rc = client_list(r->c->o.client, &kube_pods, kube_namespace(network), buf_str(&selector), NULL, pods,
                         &r->err);
    for (size_t i = json_array_size(*pods); i-- > 0;)
        if (network_of(r->networks, json_array_get(*pods, i)) != network)
            json_array_remove(*pods, i);
    return rc;
}

static struct condition readiness(const json_t *network, const json_t *pods)
{
    if (!json_array_size(pods))
        return (struct condition){"Ready", false, "NoPods",
                                  "the selector matches no pod that is not already in an older network"};
    if ((int64_t)json_array_size(json_at(network, "status", "members")) <
        json_int_or(0, network, "spec", "minMembers"))
        return (struct condition){"Ready", false, "TooFewMembers",
                                  "fewer pods than minMembers are ready and reachable"};
    return (struct condition){"Ready", true, "EnoughMembers",
                              "it has a leader and at least minMembers members"};
}

static bool write_network(struct round *r, json_t *network, const json_t *next)
{
    int64_t before = json_int_or(0, network, "status", "term"), term = json_int_or(0, next, "status", "term");
    bool written = succeeded(
        r, components_write_status(r->c, &component_networks, network, json_at(next, "status"), &r->err));
    if (written && term != before) {
        mem_auto char *message =
            mem_printf("%s leads in term %lld: %s", json_str_or_empty(next, "status", "leader"),
                       (long long)term, json_str(next, "status", "reason") ?: "it was ready first");
        components_record_event(r->c, network, false, "Elected", message);
    }
    return written;
}

/* Any node does this: each knows only of the terms that it has seen. */
static void raise_stale_term(struct round *r, json_t *network)
{
    int64_t term = components_check_term(r->c, network);
    if (!term)
        return;
    json_auto_t *next = json_deep_copy(network);
    json_set_int(json_at(next, "status"), "term", term);
    json_set_str(json_at(next, "status"), "reason", "another side of a partition also had a leader");
    plan_set_time(json_at(next, "status"), "since", r->time.now_us);
    write_network(r, network, next);
}

static void reconcile_owned_objects(struct round *r, json_t *network, const json_t *pods)
{
    const json_t *leader = NULL;
    for (size_t i = 0; i < json_array_size(pods); i++)
        if (!strcmp(kube_uid(json_array_get(pods, i)), network_leader_uid(network)))
            leader = json_array_get(pods, i);
    struct err other;
    int rc = owned_objects_scale(r->c->o.client, network, r->networks, &r->err);
    int of_service = owned_objects_service(r->c->o.client, network, leader, rc ? &other : &r->err);
    rc = rc ?: of_service;
    if (rc != ERR_INVALID && !succeeded(r, rc) && rc != ERR_FORBIDDEN)
        return;
    json_auto_t *next = json_deep_copy(network);
    if (!rc)
        condition_remove(next, "Degraded");
    else if (rc == ERR_INVALID ||
             !kube_condition(next, "Degraded")) /* a webhook's message may differ each time */
        condition_set(next, &(struct condition){"Degraded", true, "Refused", r->err.message}, r->time.now_us);
    write_network(r, network, next);
}

static void reconcile_members(struct round *r, json_t *network, const json_t *works)
{
    json_auto_t *pods = NULL, *next = json_copy(network);
    probe_indirectly(r, json_at(network, "status", "members"));
    if (!succeeded(r, read_pods(r, network, &pods)))
        return;
    r->time.now_us = clock_wall_us();
    json_object_set_new(next, "status", network_plan(network, pods, r->nodes, &r->time));
    json_set_int(json_at(next, "status"), "work", (int64_t)json_array_size(works));
    struct condition ready = readiness(next, pods);
    condition_set(next, &ready, r->time.now_us);
    if (write_network(r, network, next) && !kube_deleting(network))
        reconcile_owned_objects(r, network, pods);
}

static bool decides(const struct round *r, const char *key, const json_t *network)
{
    return owns(r, key) && (!network_is_strict(network) || lease_has_majority(r->nodes));
}

/* ---- the label: a leader's own node keeps it; from other pods the network's node takes it away ---- */

static void set_label(struct round *r, const json_t *pod, const char *value)
{
    json_auto_t *patch =
        json_pack("{s{ss s{ss?}}}", "metadata", "resourceVersion",
                  json_str_or_empty(pod, "metadata", "resourceVersion"), "labels", COMPONENT_LEADER, value);
    if (strcmp(kube_label(pod, COMPONENT_LEADER) ?: "", value ?: "") != 0)
        succeeded(r, client_patch(r->c->o.client, &kube_pods, NULL, kube_namespace(pod), kube_name(pod),
                                  CLIENT_PATCH_MERGE, patch, NULL, &r->err));
}

static void label_leader(struct round *r, const json_t *network)
{
    const json_t *member = json_array_get(json_at(network, "status", "members"), 0);
    json_auto_t *pod = NULL;
    if (!plan_says(r->c->o.node_name, member, "node") ||
        !succeeded(r, client_get(r->c->o.client, &kube_pods, kube_namespace(network),
                                 json_str_or_empty(member, "pod"), &pod, &r->err)) ||
        network_of(r->networks, pod) != network)
        return;
    pthread_mutex_lock(&r->c->lock);
    bool leads = json_at(r->c->leading, kube_uid(pod));
    pthread_mutex_unlock(&r->c->lock);
    set_label(r, pod, leads ? kube_name(network) : NULL);
}

static void unlabel_others(struct round *r, const json_t *labelled)
{
    for (size_t i = 0; i < json_array_size(labelled); i++) {
        const json_t *pod = json_array_get(labelled, i);
        mem_auto char *key = mem_printf("%s/%s", kube_namespace(pod), kube_label(pod, COMPONENT_LEADER));
        if (owns(r, key) && strcmp(network_leader_uid(network_named(r, key)), kube_uid(pod)) != 0)
            set_label(r, pod, NULL);
    }
}

/* ---- Works ---- */

static void reconcile_queue(struct round *r, const json_t *works, const json_t *network)
{
    json_auto_t *statuses = work_plan(works, network, r->nodes, &r->time);
    for (size_t i = 0; i < json_array_size(works); i++) {
        json_t *work = json_array_get(works, i), *status = json_array_get(statuses, i);
        int64_t attempts = json_int_or(0, work, "status", "attempts");
        if (!succeeded(r, components_write_status(r->c, &component_works, work, status, &r->err)))
            continue;
        if (plan_says("Failed", status, "phase"))
            components_record_event(r->c, work, true, "Failed", json_str_or_empty(status, "message"));
        else if (json_int_or(0, status, "attempts") > attempts)
            components_record_event(r->c, work, false, attempts ? "Reassigned" : "Assigned",
                                    json_str_or_empty(status, "component"));
    }
}

static void reconcile_all(struct round *r, const json_t *works, const json_t *labelled)
{
    const char *name;
    json_t *item;
    size_t i;
    json_array_foreach(works, i, item)
    {
        mem_auto char *key =
            mem_printf("%s/%s", kube_namespace(item), json_str_or_empty(item, "spec", "network"));
        json_array_append(json_array_ensure(r->queues, key), item);
    }
    json_array_foreach(r->networks, i, item)
    {
        char key[KUBE_KEY_MAX];
        kube_key(key, item);
        raise_stale_term(r, item);
        if (decides(r, key, item))
            reconcile_members(r, item, json_at(r->queues, key));
    }
    unlabel_others(r, labelled);
    json_array_foreach(r->networks, i, item) label_leader(r, item);
    json_object_foreach(r->queues, name, item)
    {
        if (decides(r, name, network_named(r, name)))
            reconcile_queue(r, item, network_named(r, name));
    }
}

int64_t reconciler_pass(void *arg)
{
    struct components *c = arg;
    json_auto_t *labelled = NULL, *works = NULL, *networks = NULL, *queues = json_object(),
                *nodes = c->o.nodes(c->o.arg);
    struct round r = {c, .nodes = nodes, .queues = queues, .time = {clock_wall_us(), WORKER_NEVER}};
    /* Networks last: then they are at least as new as what follows from them. */
    if (succeeded(&r,
                  client_list(c->o.client, &kube_pods, NULL, COMPONENT_LEADER, NULL, &labelled, &r.err)) &&
        succeeded(&r, components_open_works(c, &works, &r.err)) &&
        succeeded(&r, client_list(c->o.client, &component_networks, NULL, NULL, NULL, &networks, &r.err))) {
        plan_sort(r.networks = networks);
        reconcile_all(&r, works, labelled);
    }
    int64_t now_us = clock_wall_us();
    c->recheck_us = r.recheck ? worker_backoff(c->recheck_us, RECHECK_MIN_US, SECOND_US) : 0;
    c->retry_us = r.failed ? worker_backoff(c->retry_us, SECOND_US, RETRY_MAX_US) : 0;
    if (r.recheck || r.failed)
        plan_due(&r.time, now_us + (c->recheck_us ?: c->retry_us));
    return plan_time_left(&r.time, now_us);
}
