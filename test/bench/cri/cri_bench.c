/*
 * The floor of a pod start: RunPodSandbox, CreateContainer and StartContainer with nothing around them. The
 * messages are the kubelet's for the same pod, with its namespaces, mounts, hidden paths and cgroup.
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
#include "cgroup/pod_cgroup.h"
#include "codec/json.h"
#include "cri/runtime.h"
#include "kubelet/container/pod_config.h"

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
    const Cri__Image *present;
    int number;
    const char *dead; /* the sandbox whose place it takes; NULL: none */
    char *sandbox;
    int64_t running_us;
    pthread_t thread;
};

static json_t *pod_object(const char *uid, const char *image)
{
    return json_pack("{s{ss ss ss} s{s[{ss ss s[ss]}]}}", "metadata", "name", "bench", "namespace", "bench",
                     "uid", uid, "spec", "containers", "name", "main", "image", image, "command", "sleep",
                     "3600");
}

/* What every container has: a token's folder, the hosts, a file for its last words. Any will do. */
static void add_mounts(struct pod_mounts *mounts, const char *dir)
{
    pod_mounts_add(mounts, dir, "/var/run/secrets/kubernetes.io/serviceaccount", true);
    pod_mounts_add(mounts, "/dev/null", "/etc/hosts", false);
    pod_mounts_add(mounts, "/dev/null", "/dev/termination-log", false);
}

static void *start_pod(void *arg)
{
    struct pod *pod = arg;
    struct cri_runtime *rt = pod->rt;
    mem_auto char *uid = mem_printf("bench-%d-%lld", pod->number, (long long)clock_wall_us());
    json_auto_t *object = pod_object(uid, pod->image);
    struct pod_mounts mounts = {0};
    add_mounts(&mounts, pod->log_dir);
    struct pod_config_context context = {.pod = object,
                                         .log_directory = pod->log_dir,
                                         .cpus = (int)sysconf(_SC_NPROCESSORS_CONF),
                                         .cgroup2 = pod_cgroup_v2()};
    struct pod_config_container wish = {.spec = json_array_get(json_at(object, "spec", "containers"), 0),
                                        .image = pod->present,
                                        .image_user = "",
                                        .mounts = &mounts,
                                        .log_path = uid};
    Cri__PodSandboxConfig *sandbox = pod_config_sandbox(&context, 0);
    Cri__ContainerConfig *container = pod_config_container(&context, &wish);

    struct err err;
    mem_auto char *container_id = NULL;
    if (pod->dead)
        check(rt->ops->stop_sandbox(rt, pod->dead, &err), &err);
    check(rt->ops->run_sandbox(rt, sandbox, NULL, &pod->sandbox, &err), &err);
    check(rt->ops->create_container(rt, pod->sandbox, container, sandbox, &container_id, &err), &err);
    check(rt->ops->start_container(rt, container_id, &err), &err);
    pod->running_us = clock_mono_us();
    cri_free(container);
    cri_free(sandbox);
    pod_mounts_free(&mounts);
    return NULL;
}

/* Once for all of them. The answer lasts as long as the program. */
static void find_image(struct pod *pods, size_t count)
{
    static Cri__ImageStatusResponse *status;
    struct err err;
    check(pods->rt->ops->image_status(pods->rt, pods->image, &status, &err), &err);
    check(status->image ? 0 : err_set(&err, ERR_NOT_FOUND, "there is no image %s", pods->image), &err);
    for (size_t i = 0; i < count; i++)
        pods[i].present = status->image;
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
    find_image(pods, count);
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
    find_image(pods, count);
    int64_t begun = clock_mono_us();
    at_once(pods, count, start_pod);
    printf("%lld\n", (long long)(clock_mono_us() - begun) / 1000);
    at_once(pods, count, remove_pod);
}

static int newer_first(const void *a, const void *b)
{
    return compare(&(*(Cri__PodSandbox *const *)b)->created_at, &(*(Cri__PodSandbox *const *)a)->created_at);
}

/* The runs before these stay for the next boot, as they do for a kubelet. */
static void print_again(struct pod *pods, size_t count)
{
    struct cri_runtime *rt = pods->rt;
    int64_t begun = clock_mono_us(), first = INT64_MAX;
    Cri__ListPodSandboxResponse *dead = NULL;
    struct err err;
    for (int rc; (rc = rt->ops->list_sandboxes(rt, &dead, &err)); usleep(10000))
        check(clock_mono_us() - begun > PATIENCE_US ? rc : 0, &err);
    find_image(pods, count);
    qsort(dead->items, dead->n_items, sizeof(Cri__PodSandbox *), newer_first);
    for (size_t i = 0; i < count && i < dead->n_items; i++)
        pods[i].dead = dead->items[i]->id;
    at_once(pods, count, start_pod);
    int64_t last = clock_mono_us();
    for (size_t i = 0; i < count; i++) {
        first = pods[i].running_us < first ? pods[i].running_us : first;
        free(pods[i].sandbox);
    }
    for (size_t i = count; i < dead->n_items; i++)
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
