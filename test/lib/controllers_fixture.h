/*
 * The controllers and the scheduler over the real API and a real ledger. The test itself plays the kubelet of
 * the nodes: pods that are bound become ready, pods that are deleted go.
 */
#ifndef KATENA_TEST_CONTROLLERS_FIXTURE_H
#define KATENA_TEST_CONTROLLERS_FIXTURE_H

#include "api_fixture.h"
#include "json_text.h"

#include "base/clock.h"
#include "client/event.h"
#include "client/kube.h"
#include "controller/manager.h"
#include "scheduler/scheduler.h"

#define TIMEOUT_US 20000000LL
#define APPS(plural) (&(struct client_resource){"apps", "v1", plural})

struct cluster {
    struct api_fixture api;
    struct client *client;
    struct manager *manager;
    struct scheduler *scheduler;
    bool pods_stay_unready;
};

static struct cluster c;
static int64_t silent_node_lives_us = 300000; /* read when a cluster begins */

static inline json_t *get(const struct client_resource *resource, const char *namespace, const char *name)
{
    json_t *object = NULL;
    client_get(c.client, resource, namespace, name, &object, NULL);
    return object;
}

static inline json_t *list(const struct client_resource *resource, const char *namespace, const char *labels)
{
    json_t *items = NULL;
    struct err err = {0};
    if (client_list(c.client, resource, namespace, labels, NULL, &items, &err))
        fail_msg("%s: %s", resource->resource, err.message);
    return items;
}

static inline size_t count(const struct client_resource *resource, const char *namespace)
{
    json_auto_t *items = list(resource, namespace, NULL);
    return json_array_size(items);
}

static inline bool exists(const struct client_resource *resource, const char *namespace, const char *name)
{
    json_auto_t *object = get(resource, namespace, name);
    return object;
}

/* Takes the object over. */
static inline void create(const struct client_resource *resource, const char *namespace, json_t *object)
{
    struct err err = {0};
    if (client_create(c.client, resource, namespace, object, NULL, &err))
        fail_msg("create %s: %s", resource->resource, err.message);
    json_decref(object);
}

/* Takes the patch over. */
static inline void patch(const struct client_resource *resource, const char *sub, const char *namespace,
                         const char *name, json_t *change)
{
    struct err err = {0};
    if (client_patch(c.client, resource, sub, namespace, name, CLIENT_PATCH_MERGE, change, NULL, &err))
        fail_msg("patch %s %s: %s", resource->resource, name, err.message);
    json_decref(change);
}

static inline void delete (const struct client_resource *resource, const char *namespace, const char *name,
                           const char *policy)
{
    struct err err = {0};
    json_auto_t *options = json_pack("{ss*}", "propagationPolicy", policy);
    if (client_delete(c.client, resource, namespace, name, options, &err))
        fail_msg("delete %s %s: %s", resource->resource, name, err.message);
}

/* What the kubelet would do now. Like the kubelet, it keeps the conditions that others have set. */
static inline void play_kubelet(void)
{
    json_auto_t *pods = list(&kube_pods, NULL, NULL);
    size_t i;
    json_t *pod;
    json_array_foreach(pods, i, pod)
    {
        if (kube_deleting(pod)) {
            json_auto_t *now = jq("{'gracePeriodSeconds':0}");
            client_delete(c.client, &kube_pods, kube_namespace(pod), kube_name(pod), now, NULL);
        } else if (*json_str_or_empty(pod, "spec", "nodeName") && !kube_pod_ready(pod) &&
                   !kube_pod_terminal(pod) && !c.pods_stay_unready) {
            json_auto_t *status =
                jq("{'status':{'phase':'Running','podIP':'10.42.0.%u','podIPs':[{'ip':'10.42.0.%u'}],'"
                   "conditions':[{"
                   "'type':'Ready','status':'True','lastTransitionTime':'2026-01-01T00:00:00Z'}]}}",
                   (unsigned)(strlen(kube_uid(pod)) + kube_uid(pod)[0]) % 250 + 1,
                   (unsigned)(strlen(kube_uid(pod)) + kube_uid(pod)[0]) % 250 + 1);
            client_patch(c.client, &kube_pods, "status", kube_namespace(pod), kube_name(pod),
                         CLIENT_PATCH_STRATEGIC, status, NULL, NULL);
        }
    }
}

/* Waits until an expression holds, with the kubelet at work. */
#define eventually(condition)                          \
    do {                                               \
        int64_t until_ = clock_mono_us() + TIMEOUT_US; \
        while (!(condition)) {                         \
            if (clock_mono_us() > until_)              \
                fail_msg("never: %s", #condition);     \
            play_kubelet();                            \
            usleep(5000);                              \
        }                                              \
    } while (0)

static inline void add_node(const char *name)
{
    create(&kube_nodes, NULL, jq("{'apiVersion':'v1','kind':'Node','metadata':{'name':'%s'}}", name));
    patch(&kube_nodes, "status", NULL, name,
          jq("{'status':{'allocatable':{'cpu':'4','memory':'8Gi','pods':'110'},'capacity':{'cpu':'4','memory'"
             ":'8Gi',"
             "'pods':'110'},'conditions':[{'type':'Ready','status':'True','reason':'KubeletReady'}]}}"));
}

static inline void start_manager(void)
{
    struct manager_options options = {.client = c.client,
                                      .ca_pem = "CA TEXT\n",
                                      .node_name = "node",
                                      .node_grace_us = silent_node_lives_us};
    c.manager = manager_start(&options);
}

static inline int cluster_open(void **state)
{
    (void)state;
    c = (struct cluster){0};
    api_fixture_open(&c.api);
    c.client = api_local_client(c.api.server, "system:kube-controller-manager", api_masters, 2);
    start_manager();
    struct err err = {0};
    if (scheduler_start(&c.scheduler, c.client, &err))
        fail_msg("%s", err.message);
    add_node("node");
    json_t *account;
    eventually((account = get(&kube_serviceaccounts, "default", "default")));
    json_decref(account);
    return 0;
}

static inline int cluster_close(void **state)
{
    (void)state;
    scheduler_stop(c.scheduler);
    manager_stop(c.manager);
    api_local_client_free(c.client);
    api_fixture_close(&c.api);
    return 0;
}

static inline bool has_event(const char *reason, const char *message)
{
    json_auto_t *events = list(&kube_events, NULL, NULL);
    size_t i;
    json_t *event;
    json_array_foreach(events, i, event)
    {
        if (!strcmp(json_str_or_empty(event, "reason"), reason) &&
            strstr(json_str_or_empty(event, "message"), message))
            return true;
    }
    return false;
}

#define CLUSTER_TEST(name) cmocka_unit_test_setup_teardown(name, cluster_open, cluster_close)

#endif
