/* See advertise.h. */
#include "cluster/advertise.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "cluster/endpoints.h"
#include "context/call.h"
#include "context/node_events.h"
#include "reconcile/reconciler.h"
#include "request/local.h"

#include <stdio.h>

#define LOST_US 10000000 /* as long as a node may be away before it counts as lost */

struct api_advertise {
    struct api_server *server;
    struct client *client;
    struct reconciler *reconciler;
    char own_slice[64];                 /* a selector */
    struct reconcile_source sources[4]; /* what this node writes */
    _Atomic int64_t look_at_us;         /* for nodes that are gone; RECONCILE_NEVER: no node came or went */
};

static void on_event(void *arg, enum ledger_event event)
{
    struct api_advertise *a = arg;
    if (event != LEDGER_EVENT_MEMBERS)
        return;
    a->look_at_us = clock_mono_us() + LOST_US;
    reconciler_add_after(a->reconciler, "", LOST_US);
}

/* A node that only one cannot reach is taken out once, puts itself back, and stays. What fails, as on a full
 * disk, is tried again later: nobody else puts this node's address there. */
static int64_t pass(void *arg)
{
    static const char work[] = "kubernetes endpoints";
    static const struct ledger_kind endpoints = {"", "endpoints"};
    struct api_advertise *a = arg;
    struct err err = {0};
    int64_t due_us = a->look_at_us;
    bool lost =
        due_us <= clock_mono_us() && atomic_compare_exchange_strong(&a->look_at_us, &due_us, RECONCILE_NEVER);
    bool removes = lost && ledger_owns(a->server->ledger, &endpoints, work, sizeof(work));
    if (endpoints_refresh(a->server, removes ? ENDPOINTS_LIVE : ENDPOINTS_ALL, &err)) {
        log_warn("api", "cannot update the endpoints of the kubernetes Service: %s", err.message);
        atomic_compare_exchange_strong(&a->look_at_us, &(int64_t){RECONCILE_NEVER},
                                       clock_mono_us() + LOST_US);
    }
    return reconcile_until(a->look_at_us);
}

void advertise_start(struct api_server *server)
{
    static const char *const administrators[] = {"system:masters"};
    struct api_advertise *a = server->advertise = mem_alloc(sizeof(*a));
    *a = (struct api_advertise){
        .server = server,
        .client = api_local_client(server, "system:apiserver", administrators, 1),
        .sources = {{&kube_endpoints, .namespace = "default", .selector = "metadata.name=kubernetes"},
                    {&kube_endpointslices, .namespace = "default", .selector = "metadata.name=kubernetes"},
                    {&kube_endpointslices, .namespace = "default", .selector = a->own_slice}},
        .look_at_us = clock_mono_us() + LOST_US}; /* one may have gone while this node was away */
    snprintf(a->own_slice, sizeof(a->own_slice), "metadata.name=" ENDPOINTS_SLICE, endpoints_port(server));
    a->reconciler =
        reconciler_new(&(struct reconciler_options){"api-endpoints", a->client, .arg = a, .pass = pass});
    reconciler_watch(a->reconciler, a->sources);
    api_events_add(server, on_event, a);
}

void advertise_stop(struct api_server *server)
{
    struct api_advertise *a = server->advertise;
    if (!a)
        return;
    api_events_remove(server, on_event, a);
    reconciler_free(a->reconciler);
    api_local_client_free(a->client);
    free(a);
    server->advertise = NULL;
}
