/* A kubelet with a real containerd and an API in memory, and what its tests wait for. One in a program. */
#ifndef KATENA_TEST_KUBELET_FIXTURE_H
#define KATENA_TEST_KUBELET_FIXTURE_H

#include "unit.h"

#include "base/clock.h"
#include "containerd_fixture.h"
#include "fake_client.h"
#include "kubelet/kubelet.h"

#include <signal.h>

static struct containerd_fixture fixture;
static struct fake_client *api;
static struct kubelet *kubelet;
static const char *pod_cidr;
static bool own_containerd; /* for the next start */

static inline void start_kubelet(void)
{
    struct err err;
    struct kubelet_options options = {.client = &api->base,
                                      .endpoint = containerd_endpoint(fixture.containerd),
                                      .data_dir = fixture.dir,
                                      .node_name = "node-1",
                                      .node_address = "127.0.0.1",
                                      .own_containerd = own_containerd,
                                      .pod_cidr = pod_cidr};
    if (kubelet_start(&kubelet, &options, &err))
        fail_msg("%s", err.message);
}

/* A pod from its spec in JSON with ' for ". */
static inline void create_pod(const char *name, const char *spec)
{
    struct err err;
    char *text mem_auto =
        mem_printf("{'apiVersion':'v1','kind':'Pod','metadata':{'name':'%s','namespace':'default',"
                   "'labels':{'app':'demo'}},'spec':%s}",
                   name, spec);
    for (char *p = text; *p; p++)
        if (*p == '\'')
            *p = '"';
    json_auto_t *pod = json_parse(text, strlen(text), &err);
    if (!pod)
        fail_msg("%s", err.message);
    json_set_str(json_object_get(pod, "spec"), "nodeName", "node-1");
    if (client_create(&api->base, &kube_pods, "default", pod, NULL, &err))
        fail_msg("%s", err.message);
}

static inline json_t *get_pod(const char *name)
{
    struct err err;
    json_t *pod = NULL;
    return client_get(&api->base, &kube_pods, "default", name, &pod, &err) ? NULL : pod;
}

/* Waits until the text of a value at a path is as wanted; NULL: until the pod is gone. Returns milliseconds.
 */
static inline int64_t wait_for(const char *name, int seconds, const char *wanted,
                               const char *(*value)(const json_t *))
{
    int64_t start = clock_mono_us();
    json_t *pod = NULL;
    while (clock_mono_us() - start < seconds * INT64_C(1000000)) {
        json_decref(pod);
        pod = get_pod(name);
        const char *text = pod ? value(pod) : NULL;
        if ((!wanted && !pod) || (wanted && text && strcmp(text, wanted) == 0)) {
            json_decref(pod);
            return (clock_mono_us() - start) / 1000;
        }
        usleep(1000);
    }
    char *dump = pod ? json_dumps(pod, JSON_INDENT(1)) : NULL;
    fail_msg("%s did not become %s: %s", name, wanted ? wanted : "gone", dump ? dump : "");
    return 0;
}

static inline const char *phase(const json_t *pod)
{
    return json_str(pod, "status", "phase");
}

static inline const char *ready(const json_t *pod)
{
    return kube_condition_status(pod, "Ready");
}

static inline const json_t *first_status(const json_t *pod)
{
    return json_array_get(json_at(pod, "status", "containerStatuses"), 0);
}

static inline void delete_pod(const char *name, int grace)
{
    struct err err;
    json_auto_t *options = json_pack("{s:i}", "gracePeriodSeconds", grace);
    if (client_delete(&api->base, &kube_pods, "default", name, options, &err))
        fail_msg("%s", err.message);
}

static inline size_t sandboxes_of(const char *name)
{
    Cri__ListPodSandboxResponse *list = NULL;
    struct err err;
    assert_int_equal(fixture.rt->ops->list_sandboxes(fixture.rt, &list, &err), 0);
    size_t count = 0;
    for (size_t i = 0; i < list->n_items; i++)
        count += !strcmp(list->items[i]->metadata->name, name);
    cri_free(list);
    return count;
}

/* Waits until the runtime has so many sandboxes of a pod. */
static inline void wait_for_sandboxes(const char *name, size_t count)
{
    for (int i = 0; i < 1000 && sandboxes_of(name) != count; i++)
        usleep(20000);
    if (sandboxes_of(name) != count)
        fail_msg("there are %zu sandboxes of %s, not %zu", sandboxes_of(name), name, count);
}

#define CONTAINER(name, script) \
    "{'name':'" name "','image':'" FIXTURE_IMAGE "','command':['sh','-c','" script "']}"

/* Whether an event says that of a container. */
static inline bool has_event(const char *part)
{
    struct err err;
    json_auto_t *events = NULL;
    size_t i;
    json_t *event;
    if (client_list(&api->base, &kube_events, "default", NULL, NULL, &events, &err))
        fail_msg("%s", err.message);
    json_array_foreach(events, i, event)
    {
        if (strstr(json_str_or_empty(event, "message"), part))
            return true;
    }
    return false;
}

/* Tests run side by side, so each has a bridge and a range of its own. */
static inline int kubelet_fixture_start(const char *bridge, const char *cidr)
{
    pod_cidr = cidr;
    struct err err;
    signal(SIGPIPE, SIG_IGN);
    api = fake_client_new();
    if (fixture_start(&fixture, bridge, cidr, &err)) {
        print_message("%s\n", err.message);
        fixture_stop(&fixture);
        return -1;
    }
    start_kubelet();
    return 0;
}

static inline int kubelet_fixture_stop(void **state)
{
    (void)state;
    kubelet_stop(kubelet);
    fake_client_free(api);
    fixture_stop(&fixture);
    return 0;
}

#endif
