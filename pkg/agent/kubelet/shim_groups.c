/* See shim_groups.h. */
#include "kubelet/shim_groups.h"

#include "base/mem.h"
#include "base/portable.h"
#include "cri/containerd.h"
#include "cri/oci_runtime.h"
#include "cri/shim.h"

#include <jansson.h>
#include <pthread.h>
#include <string.h>
#include <time.h>

#define MEMBERS_MAX 10 /* the death of a shim restarts so many pods */
#define GROUPS_MAX 256
#define WAIT_S 10
/* An automatic upgrade keeps the runtime of an earlier archive, whose shim answers nothing while it creates a
 * container. */
#define CONTAINERD_MIN "2.3"

struct shim_group {
    json_t *running; /* the ids of its sandboxes are the keys; NULL: there has been none */
    size_t joining;
    bool closed; /* until it is empty */
};

struct shim_groups {
    pthread_mutex_t lock;
    pthread_cond_t joined;
    char *endpoint;
    char *prefix; /* of the names. It has containerd's version, so that no new pod gets an outdated shim */
    size_t next;  /* where the search for an unused group begins */
    struct shim_group all[GROUPS_MAX];
};

static size_t size_of(const struct shim_group *group)
{
    return json_object_size(group->running) + group->joining;
}

static void add_running(struct shim_group *group, const char *sandbox_id)
{
    group->running = group->running ?: json_object();
    json_object_set_new(group->running, sandbox_id, json_true());
}

static void adopt(struct shim_groups *groups, const Cri__PodSandbox *sandbox)
{
    const char *name = cri_pair_get(sandbox->annotations, sandbox->n_annotations, OCI_RUNTIME_SHIM_GROUP);
    size_t len = strlen(groups->prefix);
    if (sandbox->state == CRI__POD_SANDBOX_STATE__SANDBOX_READY && name &&
        !strncmp(name, groups->prefix, len))
        add_running(&groups->all[strtoul(name + len, NULL, 10) % GROUPS_MAX], sandbox->id);
}

/* NULL: it does not answer. */
static char *version_of(struct cri_runtime *rt)
{
    Cri__VersionResponse *answer = NULL;
    if (rt->ops->version(rt, &answer, NULL))
        return NULL;
    char *version = mem_strdup(answer->runtime_version + (*answer->runtime_version == 'v'));
    cri_free(answer);
    return version;
}

struct shim_groups *shim_groups_new(struct cri_runtime *rt, const char *data_dir)
{
    mem_auto char *version =
        portable_shell() ? version_of(rt) : NULL; /* see begin_script in pkg/runtime/cri */
    Cri__ListPodSandboxResponse *list = NULL;
    if (!version || strverscmp(version, CONTAINERD_MIN) < 0 || rt->ops->list_sandboxes(rt, &list, NULL))
        return NULL;
    struct shim_groups *groups = mem_zalloc(sizeof(*groups));
    pthread_mutex_init(&groups->lock, NULL);
    pthread_cond_init(&groups->joined, NULL);
    groups->endpoint = containerd_socket(data_dir);
    groups->prefix = mem_printf("katena-%s-", version);
    for (size_t i = 0; i < list->n_items; i++)
        adopt(groups, list->items[i]);
    cri_free(list);
    return groups;
}

void shim_groups_free(struct shim_groups *groups)
{
    if (!groups)
        return;
    for (size_t i = 0; i < GROUPS_MAX; i++)
        json_decref(groups->all[i].running);
    pthread_cond_destroy(&groups->joined);
    pthread_mutex_destroy(&groups->lock);
    free(groups->endpoint);
    free(groups->prefix);
    free(groups);
}

static struct timespec wait_deadline(void)
{
    struct timespec deadline;
    clock_gettime(CLOCK_MONOTONIC, &deadline);
    deadline.tv_sec += WAIT_S;
    return deadline;
}

/* False: the deadline has passed. */
static bool await_join(struct shim_groups *groups, const struct timespec *deadline)
{
    return !pthread_cond_clockwait(&groups->joined, &groups->lock, CLOCK_MONOTONIC, deadline);
}

/* The group with a free place that has the most running sandboxes, so that the others can become empty. */
static struct shim_group *find_open(struct shim_groups *groups)
{
    struct shim_group *best = NULL;
    for (struct shim_group *group = groups->all; group < groups->all + GROUPS_MAX; group++)
        if (!group->closed && size_of(group) > 0 && size_of(group) < MEMBERS_MAX &&
            (!best || json_object_size(group->running) > json_object_size(best->running)))
            best = group;
    return best;
}

/* Names are reused, because each leaves a socket in /run; but as late as possible, when its shim is gone. */
static struct shim_group *take_unused(struct shim_groups *groups)
{
    for (size_t i = 0; i < GROUPS_MAX; i++) {
        struct shim_group *group = &groups->all[groups->next++ % GROUPS_MAX];
        if (!size_of(group)) {
            group->closed = false;
            return group;
        }
    }
    return NULL;
}

static struct shim_group *choose(struct shim_groups *groups)
{
    const struct timespec deadline = wait_deadline();
    struct shim_group *group;
    while ((group = find_open(groups)) && !json_object_size(group->running))
        if (!await_join(groups, &deadline))
            return take_unused(groups);
    return group ?: take_unused(groups);
}

/* Takes name. */
static void annotate(Cri__PodSandboxConfig *config, char *name)
{
    Cri__Pair *pair = mem_alloc(sizeof(*pair));
    cri__pair__init(pair);
    pair->key = mem_strdup(OCI_RUNTIME_SHIM_GROUP);
    pair->value = name;
    config->annotations =
        mem_reallocarray(config->annotations, config->n_annotations + 1, sizeof(Cri__Pair *));
    config->annotations[config->n_annotations++] = pair;
}

/* *member is a sandbox that runs in the group, the caller's; NULL: the group is new. */
static struct shim_group *reserve(struct shim_groups *groups, char **member)
{
    pthread_mutex_lock(&groups->lock);
    struct shim_group *group = choose(groups);
    *member = group ? mem_strdup(json_object_iter_key(json_object_iter(group->running))) : NULL;
    if (group)
        group->joining++;
    pthread_mutex_unlock(&groups->lock);
    return group;
}

struct shim_group *shim_groups_join(struct shim_groups *groups, Cri__PodSandboxConfig *config)
{
    if (!groups)
        return NULL;
    for (;;) {
        mem_auto char *member = NULL;
        struct shim_group *group = reserve(groups, &member);
        if (!group)
            return NULL;
        if (!member || shim_answers(groups->endpoint, member)) {
            annotate(config, mem_printf("%s%td", groups->prefix, group - groups->all));
            return group;
        }
        shim_groups_joined(groups, group, NULL);
    }
}

void shim_groups_joined(struct shim_groups *groups, struct shim_group *group, const char *sandbox_id)
{
    if (!group)
        return;
    pthread_mutex_lock(&groups->lock);
    group->joining--;
    if (sandbox_id)
        add_running(group, sandbox_id);
    else
        group->closed = true; /* the shim may be the cause */
    pthread_cond_broadcast(&groups->joined);
    pthread_mutex_unlock(&groups->lock);
}

/* Returns the group that it was in, or NULL. */
static struct shim_group *remove_running(struct shim_groups *groups, const char *sandbox_id)
{
    for (struct shim_group *group = groups->all; group < groups->all + GROUPS_MAX; group++)
        if (json_object_del(group->running, sandbox_id) == 0)
            return group;
    return NULL;
}

void shim_groups_leave(struct shim_groups *groups, const char *sandbox_id)
{
    if (!groups)
        return;
    const struct timespec deadline = wait_deadline();
    pthread_mutex_lock(&groups->lock);
    const struct shim_group *group = remove_running(groups, sandbox_id);
    while (group && group->joining && !json_object_size(group->running) && await_join(groups, &deadline))
        ;
    pthread_mutex_unlock(&groups->lock);
}

void shim_groups_lost(struct shim_groups *groups, const char *sandbox_id)
{
    if (!groups)
        return;
    pthread_mutex_lock(&groups->lock);
    struct shim_group *group = remove_running(groups, sandbox_id);
    if (group)
        group->closed = true;
    pthread_mutex_unlock(&groups->lock);
}
