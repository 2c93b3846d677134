/* Starts and stops leader election, and wakes its reconcilers. See component.h. */
#include "leader_election/component_internal.h"

#include "base/rand.h"
#include "client/event.h"

const struct client_resource component_networks = {"katena.io", "v1alpha1", "componentnetworks"};
const struct client_resource component_works = {"katena.io", "v1alpha1", "works"};
const struct client_resource component_autoscalers = {"autoscaling", "v2", "horizontalpodautoscalers"};

static const struct {
    const char *name;
    peer_rpc_service_fn fn;
} services[] = {{SERVICE_WITNESS, reconciler_answer},
                {SERVICE_LEASE, lease_answer},
                {SERVICE_CHECKPOINTS, checkpoints_answer}};

int64_t components_check_term(struct components *c, const json_t *network)
{
    pthread_mutex_lock(&c->lock);
    json_t *highest = json_at(c->terms, kube_namespace(network), kube_uid(network));
    int64_t next = !highest || network_term_holds(highest, network) ? 0 : json_int_or(0, highest, "term") + 1;
    pthread_mutex_unlock(&c->lock);
    return next;
}

int components_open_works(struct components *c, json_t **works, struct err *err)
{
    int rc = client_list(c->o.client, &component_works, NULL, NULL,
                         "status.phase!=Finished,status.phase!=Failed", works, err);
    if (!rc)
        plan_sort(*works);
    return rc;
}

int components_write_status(struct components *c, const struct client_resource *resource, json_t *object,
                            json_t *status, struct err *err)
{
    if (kube_equal(status, json_at(object, "status")))
        return 0;
    json_auto_t *changed = json_copy(object), *written = NULL;
    json_object_set(changed, "status", status);
    int rc = client_update(c->o.client, resource, "status", changed, &written, err);
    if (!rc)
        json_object_update(object, written);
    return rc;
}

void components_record_event(struct components *c, const json_t *object, bool warning, const char *reason,
                             const char *message)
{
    event_record_kind(c->events, COMPONENT_VERSION,
                      json_at(object, "spec", "network") ? "Work" : "ComponentNetwork", object,
                      warning ? EVENT_WARNING : EVENT_NORMAL, reason, "%s", message);
}

/* ---- waking ---- */

static void wake(void *arg)
{
    struct components *c = arg;
    c->changed = true;
    reconciler_wake(c->file_writer);
    reconciler_wake(c->reconciler);
    reconciler_wake(c->work_handler);
}

static void on_work(void *arg, enum client_event event, const json_t *work)
{
    struct components *c = arg;
    (void)event, (void)work;
    reconciler_wake(c->reconciler);
    reconciler_wake(c->work_handler);
}

static void on_other(void *arg, enum client_event event, const json_t *object)
{
    struct components *c = arg;
    (void)event;
    pthread_mutex_lock(&c->lock);
    bool near_a_network = json_at(c->terms, kube_namespace(object));
    pthread_mutex_unlock(&c->lock);
    if (near_a_network)
        wake(c);
}

/* The watches are opened here, since a dispatcher may not. */
static int64_t watch_and_pass(void *arg)
{
    static const struct reconcile_source sources[] = {
        {&component_works, on_work, .metadata = true},        {&kube_pods, on_other, .metadata = true},
        {&kube_services, on_other, .metadata = true},         {&kube_deployments, on_other, .metadata = true},
        {&component_autoscalers, on_other, .metadata = true}, {0}};
    struct components *c = arg;
    reconciler_follow_members(c->reconciler, wake);
    reconciler_watch(c->reconciler, sources);
    return reconciler_pass(c);
}

static void note(struct components *c, enum client_event event, const json_t *network)
{
    pthread_mutex_lock(&c->lock);
    json_t *near = json_object_ensure(c->terms, kube_namespace(network));
    if (event == CLIENT_DELETED)
        json_object_del(near, kube_uid(network));
    else
        network_term_holds(json_object_ensure(near, kube_uid(network)), network);
    if (!json_object_size(near))
        json_object_del(c->terms, kube_namespace(network));
    pthread_mutex_unlock(&c->lock);
}

static void on_network(void *arg, enum client_event event, const json_t *network)
{
    struct components *c = arg;
    /* The last network may have gone while this node was off. */
    json_auto_t *leftovers = network ? NULL : blob_shelves(c->o.blobs, CHECKPOINT_SHELF);
    if (network)
        note(c, event, network);
    else if (!json_array_size(leftovers))
        return;
    if (!c->events)
        c->events = event_recorder_new(c->o.client, "component-controller", c->o.node_name);
    wake(c);
}

struct components *components_start(const struct components_options *options)
{
    static const struct reconcile_source networks[] = {{&component_networks, .fn = on_network}, {0}};
    struct components *c = mem_alloc(sizeof(*c));
    *c = (struct components){.o = *options,
                             .started_us = clock_mono_us(),
                             .work_fd = -1,
                             .attempts = json_object(),
                             .terms = json_object(),
                             .promises = json_object(),
                             .announced = json_object()};
    rand_suffix(c->process, sizeof(c->process) - 1);
    pthread_mutex_init(&c->lock, NULL);
    pthread_mutex_init(&c->blob_lock, NULL);
    c->reconciler = reconciler_new(&(struct reconciler_options){"leader-election", c->o.client, .arg = c,
                                                                .pass = watch_and_pass, .gate = GATE_LOCAL});
    c->file_writer = reconciler_new(&(struct reconciler_options){"leader-file", c->o.watch_client, .arg = c,
                                                                 .pass = leader_file_pass, .resident = true});
    c->work_handler = reconciler_new(&(struct reconciler_options){"work-dir", c->o.client, .arg = c,
                                                                  .pass = work_dir_pass, .gate = GATE_LOCAL});
    for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++)
        peer_rpc_serve(c->o.peers, services[i].name, services[i].fn, c);
    reconciler_watch(c->file_writer, networks);
    return c;
}

void components_stop(struct components *c)
{
    if (!c)
        return;
    for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++)
        peer_rpc_withdraw(c->o.peers, services[i].name);
    reconciler_stop(c->file_writer);
    if (c->events) {
        leader_file_end(c);
        lease_end(c);
    }
    reconciler_stop(c->work_handler);
    reconciler_free(c->reconciler);
    reconciler_free(c->file_writer);
    reconciler_free(c->work_handler);
    flow_close(&c->work_fd);
    event_recorder_free(c->events);
    json_decref(c->terms);
    json_decref(c->leading);
    json_decref(c->claims);
    json_decref(c->promises);
    json_decref(c->attempts);
    json_decref(c->announced);
    pthread_mutex_destroy(&c->lock);
    pthread_mutex_destroy(&c->blob_lock);
    free(c);
}
