/* Starts and stops leader election, and wakes its threads. See component.h. */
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
    worker_wake(&c->file_writer);
    worker_wake(&c->reconciler);
    worker_wake(&c->work_handler);
}

static void on_work(void *arg, enum client_event event, const json_t *work)
{
    struct components *c = arg;
    (void)event, (void)work;
    worker_wake(&c->reconciler);
    worker_wake(&c->work_handler);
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
    static const struct client_resource *const kinds[COMPONENT_WATCHES] = {
        &component_works, &kube_pods, &kube_services, &kube_deployments, &component_autoscalers};
    struct components *c = arg;
    if (!c->watches[0]) {
        client_on_members(c->o.client, wake, c);
        for (size_t i = 0; i < COMPONENT_WATCHES; i++)
            c->watches[i] = client_watch_start_metadata(c->o.client, kinds[i], i ? on_other : on_work, c);
    }
    return reconciler_pass(c);
}

static void begin(struct components *c)
{
    c->events = event_recorder_new(c->o.client, "component-controller", c->o.node_name);
    c->attempts = json_object();
    worker_init(&c->reconciler, watch_and_pass, c);
    worker_init(&c->file_writer, leader_file_pass, c);
    worker_init(&c->work_handler, work_dir_pass, c);
    worker_start(&c->reconciler, "leader-elect");
    worker_start(&c->file_writer, "leader-file");
    worker_start(&c->work_handler, "work-dir");
    c->begun = true;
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
    if (!c->begun)
        begin(c);
    wake(c);
}

struct components *components_start(const struct components_options *options)
{
    struct components *c = mem_alloc(sizeof(*c));
    *c = (struct components){.o = *options,
                             .started_us = clock_mono_us(),
                             .terms = json_object(),
                             .promises = json_object(),
                             .announced = json_object()};
    rand_suffix(c->process, sizeof(c->process) - 1);
    pthread_mutex_init(&c->lock, NULL);
    pthread_mutex_init(&c->blob_lock, NULL);
    for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++)
        peer_rpc_serve(c->o.peers, services[i].name, services[i].fn, c);
    c->network_watch = client_watch_start(c->o.watch_client, &component_networks, NULL, NULL, on_network, c);
    return c;
}

static void end(struct components *c)
{
    worker_stop(&c->file_writer);
    leader_file_end(c);
    lease_end(c);
    worker_stop(&c->reconciler);
    worker_stop(&c->work_handler);
    client_on_members(c->o.client, NULL, NULL);
    for (size_t i = 0; i < COMPONENT_WATCHES && c->watches[i]; i++)
        client_watch_stop(c->watches[i]);
    flow_close(&c->work_handler.fd);
    worker_free(&c->file_writer);
    worker_free(&c->reconciler);
    worker_free(&c->work_handler);
    event_recorder_free(c->events);
}

void components_stop(struct components *c)
{
    if (!c)
        return;
    client_watch_stop(c->network_watch);
    for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++)
        peer_rpc_withdraw(c->o.peers, services[i].name);
    if (c->begun)
        end(c);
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
