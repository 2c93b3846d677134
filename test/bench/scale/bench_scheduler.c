/*
 * Scheduling by itself, in the manner of Kubernetes' scheduler_perf: the API over a real ledger and the
 * scheduler, without controllers. Prints the pods, and the seconds from the scheduler's start until a watch
 * has shown the binding of each.
 *
 *     bench_scheduler DIRECTORY NODES
 */
#include "api_fixture.h"
#include "json_text.h"

#include "base/clock.h"
#include "base/mem_tune.h"
#include "client/kube.h"
#include "scheduler/scheduler.h"

#include <semaphore.h>

#define REPLICAS 30 /* of a workload, and pods for each node */
#define AT_ONCE 256

static struct client *client;
static int nodes;

static struct client_request make_namespace(int i)
{
    return (struct client_request){
        .verb = CLIENT_CREATE, .resource = kube_namespaces, .body = jq("{'metadata':{'name':'team-%d'}}", i)};
}

static struct client_request make_node(int i)
{
    static const char room[] = "{'cpu':'16','memory':'64Gi','ephemeral-storage':'500Gi','pods':'110'}";
    json_t *node = jq("{'metadata':{'name':'node-%d','labels':{'kubernetes.io/hostname':'node-%d',"
                      "'topology.kubernetes.io/zone':'zone-%d','kubernetes.io/os':'linux'}},"
                      "'status':{'capacity':%s,'allocatable':%s}}",
                      i, i, i % 3, room, room);
    return (struct client_request){.verb = CLIENT_CREATE, .resource = kube_nodes, .body = node};
}

/* A new node has the taint not-ready. */
static struct client_request open_node(int i)
{
    json_t *patch = jq("{'metadata':{'name':'node-%d'},'spec':{'taints':null}}", i);
    return (struct client_request){.verb = CLIENT_PATCH,
                                   .resource = kube_nodes,
                                   .name = kube_name(patch),
                                   .patch = CLIENT_PATCH_MERGE,
                                   .body = patch};
}

static int namespaces(void)
{
    return nodes / 100 ?: 1;
}

/* As those of scheduling.py. */
static struct client_request make_pod(int i)
{
    int app = i / REPLICAS;
    json_t *pod =
        jq("{'metadata':{'name':'app-%d-%d','namespace':'team-%d','labels':{'app':'app-%d','tier':'tier-%d'},"
           "'ownerReferences':[{'apiVersion':'apps/v1','kind':'ReplicaSet','name':'app-%d','uid':'%d',"
           "'controller':true}]},'spec':{'nodeSelector':{'kubernetes.io/os':'linux'},"
           "'containers':[{'name':'main','image':'katena.local/busybox:1','ports':[{'containerPort':8080}],"
           "'resources':{'requests':{'cpu':'%dm','memory':'%dMi'}}}]}}",
           app, i, app / 10 % namespaces(), app, app % 5, app, app, 100 + app % 4 * 50, 128 << app % 3);
    return (struct client_request){
        .verb = CLIENT_CREATE, .resource = kube_pods, .namespace = kube_namespace(pod), .body = pod};
}

static void write_all(struct client_request (*make)(int i), int count)
{
    mem_auto struct client_call *calls = mem_calloc(AT_ONCE, sizeof(*calls));
    for (int done = 0; done < count;) {
        size_t n = 0;
        while (n < AT_ONCE && done < count)
            calls[n++] = (struct client_call){.no_out = true, .request = make(done++)};
        client_do_all(client, calls, n);
        for (size_t i = 0; i < n; i++) {
            if (calls[i].err.code)
                fail_msg("%s", calls[i].err.message);
            json_decref((json_t *)calls[i].request.body);
        }
    }
}

struct progress {
    sem_t step; /* the watch has told all pods; then: each has changed */
    int unchanged;
};

static void on_pod(void *arg, enum client_event event, const json_t *pod)
{
    struct progress *p = arg;
    (void)pod;
    if (event == CLIENT_SYNCED || (event == CLIENT_MODIFIED && --p->unchanged == 0))
        sem_post(&p->step);
}

static double schedule_all(struct api_server *server)
{
    static const char *const groups[] = {"system:authenticated"};
    struct client *own = api_local_client(server, "system:kube-scheduler", groups, 1);
    struct progress progress = {.unchanged = nodes * REPLICAS};
    struct scheduler *scheduler;
    struct err err = {0};
    sem_init(&progress.step, 0, 0);
    struct client_watch *watch = client_watch_start_metadata(client, &kube_pods, on_pod, &progress);
    sem_wait(&progress.step);
    int64_t begun_us = clock_mono_us();
    if (scheduler_start(&scheduler, own, &err))
        fail_msg("%s", err.message);
    sem_wait(&progress.step);
    int64_t took_us = clock_mono_us() - begun_us;
    client_watch_stop(watch);
    scheduler_stop(scheduler);
    api_local_client_free(own);
    return (double)took_us / 1e6;
}

int main(int argc, char **argv)
{
    struct api_fixture f = {.dir = "scheduler.XXXXXX"};
    nodes = argc == 3 ? atoi(argv[2]) : 0;
    if (nodes <= 0 || chdir(argv[1]) || !mkdtemp(f.dir)) {
        fprintf(stderr, "usage: bench_scheduler DIRECTORY NODES\n");
        return 2;
    }
    mem_tune();
    api_fixture_start(&f);
    client = api_local_client(f.server, "admin", api_masters, 2);
    write_all(make_namespace, namespaces());
    write_all(make_node, nodes);
    write_all(open_node, nodes);
    write_all(make_pod, nodes * REPLICAS);
    double seconds = schedule_all(f.server);
    json_auto_t *pending = NULL;
    if (client_list(client, &kube_pods, NULL, NULL, "spec.nodeName=", &pending, NULL) ||
        json_array_size(pending))
        fail_msg("a pod has changed without getting a node");
    printf("%d %.3f\n", nodes * REPLICAS, seconds);
    api_local_client_free(client);
    api_fixture_close(&f);
    return 0;
}
