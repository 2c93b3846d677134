/* See advertise.h. */
#include "cluster/advertise.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "client/kube.h"
#include "cluster/endpoints.h"
#include "context/call.h"
#include "context/node_events.h"
#include "request/local.h"

#include <errno.h>
#include <stdio.h>

#define LOST_US 10000000 /* as long as a node may be away before it counts as lost */
#define NEVER INT64_MAX

struct api_advertise {
    struct api_server *server;
    struct client *client;
    struct client_watch *watches[3]; /* of what this node writes */
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool changed; /* the endpoints */
    bool stopping;
    int64_t look_at_us; /* for nodes that are gone; NEVER: no node came or went */
};

static void on_endpoints(void *arg, enum client_event event, const json_t *object)
{
    struct api_advertise *a = arg;
    (void)event;
    (void)object;
    pthread_mutex_lock(&a->lock);
    a->changed = true;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
}

static void on_event(void *arg, enum ledger_event event)
{
    struct api_advertise *a = arg;
    if (event != LEDGER_EVENT_MEMBERS)
        return;
    pthread_mutex_lock(&a->lock);
    a->look_at_us = clock_mono_us() + LOST_US;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
}

/* What fails, as on a full disk, is tried again later: nobody else puts this node's address there. */
static void refresh(struct api_advertise *a, enum endpoints_rule rule)
{
    struct err err = {0};
    if (!endpoints_refresh(a->server, rule, &err))
        return;
    log_warn("api", "cannot update the endpoints of the kubernetes Service: %s", err.message);
    pthread_mutex_lock(&a->lock);
    if (a->look_at_us == NEVER)
        a->look_at_us = clock_mono_us() + LOST_US;
    pthread_mutex_unlock(&a->lock);
}

/* Sleeps until there is something to do: false when that is to end. *lost: to look for nodes that are gone.
 */
static bool wait_for_work(struct api_advertise *a, bool *lost)
{
    pthread_mutex_lock(&a->lock);
    while (!a->changed && !a->stopping && a->look_at_us > clock_mono_us()) {
        const struct timespec until = {.tv_sec = a->look_at_us / 1000000,
                                       .tv_nsec = a->look_at_us % 1000000 * 1000};
        if (a->look_at_us == NEVER)
            pthread_cond_wait(&a->wake, &a->lock);
        else
            pthread_cond_clockwait(&a->wake, &a->lock, CLOCK_MONOTONIC, &until);
    }
    *lost = a->look_at_us <= clock_mono_us();
    if (*lost)
        a->look_at_us = NEVER;
    a->changed = false;
    bool go_on = !a->stopping;
    pthread_mutex_unlock(&a->lock);
    return go_on;
}

static void *advertise_run(void *arg)
{
    static const char work[] = "kubernetes endpoints";
    static const struct ledger_kind endpoints = {"", "endpoints"};
    struct api_advertise *a = arg;
    bool lost;
    /* A node that only one cannot reach is taken out once, puts itself back, and stays. */
    while (wait_for_work(a, &lost))
        refresh(a, lost && ledger_owns(a->server->ledger, &endpoints, work, sizeof(work)) ? ENDPOINTS_LIVE
                                                                                          : ENDPOINTS_ALL);
    return NULL;
}

static void watch_endpoints(struct api_advertise *a)
{
    char own[64];
    snprintf(own, sizeof(own), "metadata.name=" ENDPOINTS_SLICE, endpoints_port(a->server));
    const struct {
        const struct client_resource *resource;
        const char *fields;
    } written[] = {{&kube_endpoints, "metadata.name=kubernetes"},
                   {&kube_endpointslices, "metadata.name=kubernetes"},
                   {&kube_endpointslices, own}};
    for (size_t i = 0; i < sizeof(written) / sizeof(*written); i++)
        a->watches[i] =
            client_watch_start(a->client, written[i].resource, "default", written[i].fields, on_endpoints, a);
}

int advertise_start(struct api_server *server, struct err *err)
{
    static const char *const administrators[] = {"system:masters"};
    struct api_advertise *a = mem_zalloc(sizeof(*a));
    a->server = server;
    a->look_at_us = clock_mono_us() + LOST_US; /* it may have gone while this node was away */
    pthread_mutex_init(&a->lock, NULL);
    pthread_cond_init(&a->wake, NULL);
    int rc = thread_start(&a->thread, THREAD("api-advertise"), advertise_run, a, err);
    if (rc) {
        pthread_mutex_destroy(&a->lock);
        pthread_cond_destroy(&a->wake);
        free(a);
        return rc;
    }
    server->advertise = a;
    a->client = api_local_client(server, "system:apiserver", administrators, 1);
    watch_endpoints(a);
    api_events_add(server, on_event, a);
    return 0;
}

void advertise_stop(struct api_server *server)
{
    struct api_advertise *a = server->advertise;
    if (!a)
        return;
    api_events_remove(server, on_event, a);
    for (size_t i = 0; i < sizeof(a->watches) / sizeof(*a->watches); i++)
        client_watch_stop(a->watches[i]);
    pthread_mutex_lock(&a->lock);
    a->stopping = true;
    pthread_cond_signal(&a->wake);
    pthread_mutex_unlock(&a->lock);
    pthread_join(a->thread, NULL);
    api_local_client_free(a->client);
    pthread_mutex_destroy(&a->lock);
    pthread_cond_destroy(&a->wake);
    free(a);
    server->advertise = NULL;
}
