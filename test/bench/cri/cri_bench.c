/*
 * The floor of a pod start: RunPodSandbox, CreateContainer and StartContainer with nothing around them.
 * Against a containerd such as a node's own; prints milliseconds.
 *
 *   cri_bench SOCKET LOG_DIR IMAGE COUNT            one pod after the other: the median
 *   cri_bench SOCKET LOG_DIR IMAGE COUNT together   all at once: until the last one runs
 *   cri_bench SOCKET LOG_DIR IMAGE COUNT again      the same after a boot, with a runtime that has just been
 *                                                   started. Each stops a dead sandbox first, which has its
 *                                                   address. Until the first and the last one; they run on
 */
#include "base/clock.h"
#include "base/mem.h"
#include "cri/runtime.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATIENCE_US 60000000

static void check(int rc, const struct err *err)
{
    if (!rc)
        return;
    fprintf(stderr, "cri_bench: %s\n", err->message);
    exit(1);
}

struct pod {
    struct cri_runtime *rt;
    const char *log_dir;
    char *image;
    int number;
    const char *dead; /* the sandbox whose place it takes; NULL: none */
    char *sandbox;
    int64_t running_us;
    pthread_t thread;
};

static void *start_pod(void *arg)
{
    struct pod *pod = arg;
    struct cri_runtime *rt = pod->rt;
    Cri__PodSandboxMetadata metadata = CRI__POD_SANDBOX_METADATA__INIT;
    mem_auto char *uid = mem_printf("bench-%d-%lld", pod->number, (long long)clock_wall_us());
    metadata.name = uid;
    metadata.uid = uid;
    metadata.namespace_ = (char *)"bench";
    Cri__LinuxPodSandboxConfig linux_config = CRI__LINUX_POD_SANDBOX_CONFIG__INIT;
    Cri__PodSandboxConfig sandbox = CRI__POD_SANDBOX_CONFIG__INIT;
    sandbox.metadata = &metadata;
    sandbox.hostname = (char *)"bench";
    sandbox.log_directory = (char *)pod->log_dir;
    sandbox.linux_config = &linux_config;

    Cri__ContainerMetadata name = CRI__CONTAINER_METADATA__INIT;
    name.name = (char *)"main";
    Cri__ImageSpec spec = CRI__IMAGE_SPEC__INIT;
    spec.image = pod->image;
    char *command[] = {(char *)"sleep", (char *)"60"};
    Cri__ContainerConfig container = CRI__CONTAINER_CONFIG__INIT;
    container.metadata = &name;
    container.image = &spec;
    container.command = command;
    container.n_command = 2;
    container.log_path = uid;

    struct err err;
    mem_auto char *container_id = NULL;
    if (pod->dead)
        check(rt->ops->stop_sandbox(rt, pod->dead, &err), &err);
    check(rt->ops->run_sandbox(rt, &sandbox, NULL, &pod->sandbox, &err), &err);
    check(rt->ops->create_container(rt, pod->sandbox, &container, &sandbox, &container_id, &err), &err);
    check(rt->ops->start_container(rt, container_id, &err), &err);
    pod->running_us = clock_mono_us();
    return NULL;
}

static void remove_sandbox(struct cri_runtime *rt, const char *id)
{
    struct err err;
    check(rt->ops->stop_sandbox(rt, id, &err), &err);
    check(rt->ops->remove_sandbox(rt, id, &err), &err);
}

static void *remove_pod(void *arg)
{
    struct pod *pod = arg;
    remove_sandbox(pod->rt, pod->sandbox);
    free(pod->sandbox);
    return NULL;
}

static void at_once(struct pod *pods, size_t count, void *(*fn)(void *pod))
{
    for (size_t i = 0; i < count; i++) {
        if (pthread_create(&pods[i].thread, NULL, fn, &pods[i]))
            abort();
    }
    for (size_t i = 0; i < count; i++)
        pthread_join(pods[i].thread, NULL);
}

static int compare(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return x < y ? -1 : x > y;
}

static void print_median(struct pod *pods, size_t count)
{
    mem_auto int64_t *took = mem_calloc(count, sizeof(*took));
    for (size_t i = 0; i < count; i++) {
        int64_t begun = clock_mono_us();
        start_pod(&pods[i]);
        took[i] = pods[i].running_us - begun;
        remove_pod(&pods[i]);
    }
    qsort(took, count, sizeof(*took), compare);
    printf("%lld\n", (long long)took[count / 2] / 1000);
}

static void print_together(struct pod *pods, size_t count)
{
    int64_t begun = clock_mono_us();
    at_once(pods, count, start_pod);
    printf("%lld\n", (long long)(clock_mono_us() - begun) / 1000);
    at_once(pods, count, remove_pod);
}

static void print_again(struct pod *pods, size_t count)
{
    struct cri_runtime *rt = pods->rt;
    int64_t begun = clock_mono_us(), first = INT64_MAX;
    Cri__ListPodSandboxResponse *dead = NULL;
    struct err err;
    for (int rc; (rc = rt->ops->list_sandboxes(rt, &dead, &err)); usleep(10000))
        check(clock_mono_us() - begun > PATIENCE_US ? rc : 0, &err);
    for (size_t i = 0; i < count && i < dead->n_items; i++)
        pods[i].dead = dead->items[i]->id;
    at_once(pods, count, start_pod);
    int64_t last = clock_mono_us();
    for (size_t i = 0; i < count; i++) {
        first = pods[i].running_us < first ? pods[i].running_us : first;
        free(pods[i].sandbox);
    }
    for (size_t i = 0; i < dead->n_items; i++)
        remove_sandbox(rt, dead->items[i]->id);
    cri_free(dead);
    printf("%lld %lld\n", (long long)(first - begun) / 1000, (long long)(last - begun) / 1000);
}

int main(int argc, char **argv)
{
    int count = argc == 5 || argc == 6 ? atoi(argv[4]) : 0;
    const char *mode = argc == 6 ? argv[5] : "";
    void (*print)(struct pod *, size_t) = !*mode                      ? print_median
                                          : !strcmp(mode, "together") ? print_together
                                          : !strcmp(mode, "again")    ? print_again
                                                                      : NULL;
    if (count < 1 || !print) {
        fprintf(stderr, "usage: cri_bench SOCKET LOG_DIR IMAGE COUNT [together|again]\n");
        return 2;
    }
    struct cri_runtime *rt = cri_connect(argv[1]);
    mkdir(argv[2], 0700);
    mem_auto struct pod *pods = mem_calloc((size_t)count, sizeof(*pods));
    for (int i = 0; i < count; i++)
        pods[i] = (struct pod){.rt = rt, .log_dir = argv[2], .image = argv[3], .number = i};
    print(pods, (size_t)count);
    cri_disconnect(rt);
    return 0;
}
