/*
 * A container runtime in memory that follows containerd's rules for names and states, and logs what it does
 * to containers. It is for tests that repeat a pod's life hundreds of times; others use containerd_fixture.h.
 *
 * The first word of a container's command is its program:
 *
 *     exit    exits with 0 at once
 *     serve   runs until it is stopped, and then exits with 0
 *     hang    does the same the first time, and exits at once from then on
 *
 * A command that is executed in a container is logged, and succeeds unless it is "false". Any thread.
 */
#ifndef KATENA_TEST_FAKE_RUNTIME_H
#define KATENA_TEST_FAKE_RUNTIME_H

#include "base/clock.h"
#include "base/mem.h"
#include "cri/runtime.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define FAKE_ITEMS_MAX 32
#define FAKE_IMAGE_ID "sha256:0000000000000000000000000000000000000000000000000000000000000001"

struct fake_sandbox {
    char id[16];
    Cri__PodSandboxConfig *config; /* NULL: it is removed */
    bool ready;
};

struct fake_container {
    char id[16];
    Cri__ContainerConfig *config; /* NULL: it is removed */
    struct fake_sandbox *sandbox;
    Cri__ContainerState state;
    int exit_code;
    const char *start_error; /* NULL: none */
    int64_t started_ns, finished_ns;
    bool exit_announced;
    int stale_listings; /* so many show it as running after its exit */
};

static struct fake_runtime {
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct fake_sandbox sandboxes[FAKE_ITEMS_MAX];
    struct fake_container containers[FAKE_ITEMS_MAX];
    size_t sandbox_count, container_count;
    char log[1024]; /* "start app, stop app, " */
    bool aborted;
    int64_t image_user; /* of all images */
    /* Is called before and after each request. If it returns true, the request fails at that point. */
    bool (*fails)(bool changes, bool is_done);
} fake = {.lock = PTHREAD_MUTEX_INITIALIZER, .changed = PTHREAD_COND_INITIALIZER};

static inline void *fake_copy(const void *message)
{
    const ProtobufCMessage *original = message;
    mem_auto uint8_t *bytes = mem_alloc(protobuf_c_message_get_packed_size(original) + 1);
    return protobuf_c_message_unpack(original->descriptor, NULL, protobuf_c_message_pack(original, bytes),
                                     bytes);
}

/* ---- the state, under fake.lock ---- */

#define fake_each_sandbox(s)                                                                    \
    for (struct fake_sandbox *s = fake.sandboxes; s < fake.sandboxes + fake.sandbox_count; s++) \
        if (s->config)
#define fake_each_container(c)                                                                        \
    for (struct fake_container *c = fake.containers; c < fake.containers + fake.container_count; c++) \
        if (c->config)

static inline void fake_note(const char *what, const struct fake_container *c)
{
    size_t len = strlen(fake.log);
    snprintf(fake.log + len, sizeof(fake.log) - len, "%s %s, ", what, c->config->metadata->name);
}

static inline bool fake_runs(const struct fake_container *c)
{
    return c && c->state == CRI__CONTAINER_STATE__CONTAINER_RUNNING;
}

static inline void fake_exit(struct fake_container *c, int code)
{
    c->state = CRI__CONTAINER_STATE__CONTAINER_EXITED;
    c->exit_code = code;
    c->finished_ns = clock_wall_us() * 1000;
    pthread_cond_broadcast(&fake.changed);
}

static inline struct fake_sandbox *fake_sandbox(const char *id)
{
    fake_each_sandbox(s)
    {
        if (!strcmp(s->id, id))
            return s;
    }
    return NULL;
}

static inline struct fake_container *fake_container(const char *id)
{
    fake_each_container(c)
    {
        if (!strcmp(c->id, id))
            return c;
    }
    return NULL;
}

static inline void fake_end_sandbox(struct fake_sandbox *s, int exit_code)
{
    s->ready = false;
    fake_each_container(c)
    {
        if (c->sandbox == s && fake_runs(c))
            fake_exit(c, exit_code);
    }
}

static inline void fake_forget_sandbox(struct fake_sandbox *s)
{
    fake_each_container(c)
    {
        if (c->sandbox != s)
            continue;
        cri_free(c->config);
        c->config = NULL;
    }
    cri_free(s->config);
    s->config = NULL;
}

/* ---- requests ---- */

static inline int fake_unavailable(struct err *err)
{
    return err_set(err, ERR_UNAVAILABLE, "the connection is lost");
}

/* Evaluates work under the lock, unless the request fails before. undo frees what it has returned. */
#define FAKE_REQUEST(changes, err, work, undo)                   \
    ({                                                           \
        pthread_mutex_lock(&fake.lock);                          \
        bool lost_ = fake.aborted || fake.fails(changes, false); \
        int rc_ = lost_ ? fake_unavailable(err) : (work);        \
        if (!lost_ && fake.fails(changes, true) && !rc_) {       \
            undo;                                                \
            rc_ = fake_unavailable(err);                         \
        }                                                        \
        pthread_mutex_unlock(&fake.lock);                        \
        rc_;                                                     \
    })
#define FAKE_DROP(out) \
    cri_free(*(out));  \
    *(out) = NULL

static inline int fake_not_found(struct err *err)
{
    return err_set(err, ERR_NOT_FOUND, "not found");
}

static inline int fake_add_sandbox(const Cri__PodSandboxConfig *config, char **id, struct err *err)
{
    fake_each_sandbox(s)
    {
        if (s->config->metadata->attempt == config->metadata->attempt)
            return err_set(err, ERR_INTERNAL, "failed to reserve sandbox name");
    }
    if (fake.sandbox_count == FAKE_ITEMS_MAX)
        abort();
    struct fake_sandbox *s = &fake.sandboxes[fake.sandbox_count++];
    *s = (struct fake_sandbox){.config = fake_copy(config), .ready = true};
    snprintf(s->id, sizeof(s->id), "sandbox%d", (int)(uint8_t)fake.sandbox_count);
    *id = mem_strdup(s->id);
    return 0;
}

static inline int fake_run_sandbox(struct cri_runtime *rt, Cri__PodSandboxConfig *config, const char *handler,
                                   char **id, struct err *err)
{
    (void)rt, (void)handler;
    return FAKE_REQUEST(true, err, fake_add_sandbox(config, id, err), (free(*id), *id = NULL));
}

static inline int fake_end(const char *id, bool forgets, struct err *err)
{
    struct fake_sandbox *s = fake_sandbox(id);
    if (!s)
        return fake_not_found(err);
    fake_end_sandbox(s, 137);
    if (forgets)
        fake_forget_sandbox(s);
    return 0;
}

static inline int fake_stop_sandbox(struct cri_runtime *rt, const char *id, struct err *err)
{
    (void)rt;
    return FAKE_REQUEST(true, err, fake_end(id, false, err), );
}

static inline int fake_remove_sandbox(struct cri_runtime *rt, const char *id, struct err *err)
{
    (void)rt;
    return FAKE_REQUEST(true, err, fake_end(id, true, err), );
}

static inline Cri__PodSandboxState fake_sandbox_state(const struct fake_sandbox *s)
{
    return s->ready ? CRI__POD_SANDBOX_STATE__SANDBOX_READY : CRI__POD_SANDBOX_STATE__SANDBOX_NOTREADY;
}

static inline int fake_describe_sandbox(const char *id, Cri__PodSandboxStatusResponse **out, struct err *err)
{
    struct fake_sandbox *s = fake_sandbox(id);
    Cri__PodSandboxStatusResponse response = CRI__POD_SANDBOX_STATUS_RESPONSE__INIT;
    Cri__PodSandboxStatus status = CRI__POD_SANDBOX_STATUS__INIT;
    Cri__PodSandboxNetworkStatus network = CRI__POD_SANDBOX_NETWORK_STATUS__INIT;
    if (!s)
        return fake_not_found(err);
    mem_auto char *ip = mem_printf("10.42.0.%td", s - fake.sandboxes + 2);
    response.status = &status;
    status.state = fake_sandbox_state(s);
    status.network = &network;
    network.ip = ip;
    *out = fake_copy(&response);
    return 0;
}

static inline int fake_sandbox_status(struct cri_runtime *rt, const char *id,
                                      Cri__PodSandboxStatusResponse **out, struct err *err)
{
    (void)rt;
    return FAKE_REQUEST(false, err, fake_describe_sandbox(id, out, err), FAKE_DROP(out));
}

static inline int fake_add_container(const char *sandbox, const Cri__ContainerConfig *config, char **id,
                                     struct err *err)
{
    fake_each_container(c)
    {
        if (!strcmp(c->config->metadata->name, config->metadata->name) &&
            c->config->metadata->attempt == config->metadata->attempt)
            return err_set(err, ERR_INTERNAL, "failed to reserve container name");
    }
    if (!fake_sandbox(sandbox))
        return fake_not_found(err);
    if (fake.container_count == FAKE_ITEMS_MAX)
        abort();
    struct fake_container *c = &fake.containers[fake.container_count++];
    *c = (struct fake_container){.config = fake_copy(config), .sandbox = fake_sandbox(sandbox)};
    snprintf(c->id, sizeof(c->id), "container%d", (int)(uint8_t)fake.container_count);
    *id = mem_strdup(c->id);
    return 0;
}

static inline int fake_create_container(struct cri_runtime *rt, const char *sandbox,
                                        Cri__ContainerConfig *config, Cri__PodSandboxConfig *sandbox_config,
                                        char **id, struct err *err)
{
    (void)rt, (void)sandbox_config;
    return FAKE_REQUEST(true, err, fake_add_container(sandbox, config, id, err), (free(*id), *id = NULL));
}

static inline int fake_start(struct fake_container *c, struct err *err)
{
    struct stat st;
    if (!c || c->state != CRI__CONTAINER_STATE__CONTAINER_CREATED || !c->sandbox->ready)
        return err_set(err, ERR_INTERNAL, "the container cannot be started");
    for (size_t i = 0; i < c->config->n_mounts; i++)
        if (stat(c->config->mounts[i]->host_path, &st) || !S_ISREG(st.st_mode))
            fake_note("no file for", c);
    const char *program = c->config->command[0];
    mem_auto char *earlier = mem_printf("start %s,", c->config->metadata->name);
    bool exits = !strcmp(program, "exit") || (!strcmp(program, "hang") && strstr(fake.log, earlier));
    fake_note("start", c);
    c->state = CRI__CONTAINER_STATE__CONTAINER_RUNNING;
    c->started_ns = clock_wall_us() * 1000;
    if (exits)
        fake_exit(c, 0);
    return 0;
}

static inline int fake_start_container(struct cri_runtime *rt, const char *id, struct err *err)
{
    (void)rt;
    return FAKE_REQUEST(true, err, fake_start(fake_container(id), err), );
}

static inline int fake_stop(struct fake_container *c, bool forgets, struct err *err)
{
    if (!c)
        return fake_not_found(err);
    if (fake_runs(c)) {
        fake_note("stop", c);
        fake_exit(c, 0);
    }
    if (forgets) {
        cri_free(c->config);
        c->config = NULL;
    }
    return 0;
}

static inline int fake_stop_container(struct cri_runtime *rt, const char *id, int64_t grace_s,
                                      struct err *err)
{
    (void)rt, (void)grace_s;
    return FAKE_REQUEST(true, err, fake_stop(fake_container(id), false, err), );
}

static inline int fake_remove_container(struct cri_runtime *rt, const char *id, struct err *err)
{
    (void)rt;
    return FAKE_REQUEST(true, err, fake_stop(fake_container(id), true, err), );
}

static inline Cri__ContainerState fake_shown_state(const struct fake_container *c)
{
    return c->stale_listings ? CRI__CONTAINER_STATE__CONTAINER_RUNNING : c->state;
}

static inline int fake_describe(struct fake_container *c, Cri__ContainerStatusResponse **out, struct err *err)
{
    Cri__ContainerStatusResponse response = CRI__CONTAINER_STATUS_RESPONSE__INIT;
    Cri__ContainerStatus status = CRI__CONTAINER_STATUS__INIT;
    if (!c)
        return fake_not_found(err);
    response.status = &status;
    status.id = c->id;
    status.metadata = c->config->metadata;
    status.state = fake_shown_state(c);
    status.started_at = c->started_ns;
    status.finished_at = c->finished_ns;
    status.exit_code = c->exit_code;
    mem_auto char *reason = mem_strdup(c->start_error ? "StartError" : ""),
                  *message = mem_strdup(c->start_error ?: "");
    status.reason = reason;
    status.message = message;
    status.annotations = c->config->annotations;
    status.n_annotations = c->config->n_annotations;
    *out = fake_copy(&response);
    return 0;
}

static inline int fake_container_status(struct cri_runtime *rt, const char *id,
                                        Cri__ContainerStatusResponse **out, struct err *err)
{
    (void)rt;
    return FAKE_REQUEST(false, err, fake_describe(fake_container(id), out, err), FAKE_DROP(out));
}

static inline int fake_execute(const struct fake_container *c, const char *command,
                               Cri__ExecSyncResponse **out, struct err *err)
{
    Cri__ExecSyncResponse response = CRI__EXEC_SYNC_RESPONSE__INIT;
    if (!fake_runs(c))
        return err_set(err, ERR_INTERNAL, "the container is not running");
    response.exit_code = !strcmp(command, "false");
    if (!response.exit_code)
        fake_note(command, c);
    *out = fake_copy(&response);
    return 0;
}

static inline int fake_exec_sync(struct cri_runtime *rt, const char *id, const char *const *command,
                                 int64_t timeout_s, Cri__ExecSyncResponse **out, struct err *err)
{
    (void)rt, (void)timeout_s;
    return FAKE_REQUEST(true, err, fake_execute(fake_container(id), command[0], out, err), FAKE_DROP(out));
}

/* ---- lists, which are those of the one pod that a test has ---- */

static inline int fake_find_sandboxes(Cri__ListPodSandboxResponse **out)
{
    Cri__ListPodSandboxResponse list = CRI__LIST_POD_SANDBOX_RESPONSE__INIT;
    Cri__PodSandbox items[FAKE_ITEMS_MAX], *pointers[FAKE_ITEMS_MAX];
    list.items = pointers;
    fake_each_sandbox(s)
    {
        Cri__PodSandbox *item = pointers[list.n_items] = &items[list.n_items];
        list.n_items++;
        cri__pod_sandbox__init(item);
        item->id = s->id;
        item->metadata = s->config->metadata;
        item->state = fake_sandbox_state(s);
        item->labels = s->config->labels;
        item->n_labels = s->config->n_labels;
    }
    *out = fake_copy(&list);
    return 0;
}

static inline int fake_find_containers(Cri__ListContainersResponse **out)
{
    Cri__ListContainersResponse list = CRI__LIST_CONTAINERS_RESPONSE__INIT;
    Cri__Container items[FAKE_ITEMS_MAX], *pointers[FAKE_ITEMS_MAX];
    list.containers = pointers;
    fake_each_container(c)
    {
        Cri__Container *item = pointers[list.n_containers] = &items[list.n_containers];
        list.n_containers++;
        c->stale_listings -= c->stale_listings > 0;
        cri__container__init(item);
        item->id = c->id;
        item->pod_sandbox_id = c->sandbox->id;
        item->metadata = c->config->metadata;
        item->state = fake_shown_state(c);
        item->labels = c->config->labels;
        item->n_labels = c->config->n_labels;
        item->annotations = c->config->annotations;
        item->n_annotations = c->config->n_annotations;
    }
    *out = fake_copy(&list);
    return 0;
}

static inline int fake_list_sandboxes(struct cri_runtime *rt, Cri__ListPodSandboxResponse **out,
                                      struct err *err)
{
    (void)rt;
    return FAKE_REQUEST(false, err, fake_find_sandboxes(out), FAKE_DROP(out));
}

static inline int fake_list_containers(struct cri_runtime *rt, const char *sandbox,
                                       Cri__ListContainersResponse **out, struct err *err)
{
    (void)rt, (void)sandbox;
    return FAKE_REQUEST(false, err, fake_find_containers(out), FAKE_DROP(out));
}

static inline int fake_list_pod(struct cri_runtime *rt, const char *uid,
                                Cri__ListPodSandboxResponse **sandboxes,
                                Cri__ListContainersResponse **containers, struct err *err)
{
    (void)rt, (void)uid;
    return FAKE_REQUEST(false, err, fake_find_sandboxes(sandboxes) ?: fake_find_containers(containers),
                        FAKE_DROP(sandboxes);
                        FAKE_DROP(containers));
}

/* ---- events ---- */

/* Waits for 10 ms at most. NULL: there is none. */
static inline const char *fake_next_exit(void)
{
    int64_t until_us = clock_wall_us() + 10000;
    const struct timespec until = {until_us / 1000000, until_us % 1000000 * 1000};
    do {
        fake_each_container(c)
        {
            if (c->finished_ns && !c->exit_announced) {
                c->exit_announced = true;
                return c->id;
            }
        }
    } while (!fake.aborted && !pthread_cond_timedwait(&fake.changed, &fake.lock, &until));
    return NULL;
}

static inline int fake_watch_exits(struct cri_runtime *rt, bool (*fn)(void *arg, const char *id), void *arg,
                                   struct err *err)
{
    (void)rt, (void)err;
    for (const char *id = NULL; fn(arg, id);) {
        pthread_mutex_lock(&fake.lock);
        id = fake_next_exit();
        pthread_mutex_unlock(&fake.lock);
    }
    return 0;
}

/* ---- the runtime and its images ---- */

/* Containers write no logs. */
static inline int fake_reopen_log(struct cri_runtime *rt, const char *id, struct err *err)
{
    (void)rt, (void)id, (void)err;
    return 0;
}

static inline int fake_version(struct cri_runtime *rt, Cri__VersionResponse **out, struct err *err)
{
    (void)rt, (void)err;
    *out = fake_copy(&(Cri__VersionResponse)CRI__VERSION_RESPONSE__INIT);
    return 0;
}

static inline int fake_status(struct cri_runtime *rt, Cri__StatusResponse **out, struct err *err)
{
    (void)rt, (void)err;
    *out = fake_copy(&(Cri__StatusResponse)CRI__STATUS_RESPONSE__INIT);
    return 0;
}

static inline int fake_list_images(struct cri_runtime *rt, Cri__ListImagesResponse **out, struct err *err)
{
    (void)rt, (void)err;
    *out = fake_copy(&(Cri__ListImagesResponse)CRI__LIST_IMAGES_RESPONSE__INIT);
    return 0;
}

static inline int fake_find_image(Cri__ImageStatusResponse **out)
{
    Cri__ImageStatusResponse response = CRI__IMAGE_STATUS_RESPONSE__INIT;
    Cri__Image image = CRI__IMAGE__INIT;
    char id[] = FAKE_IMAGE_ID;
    Cri__Int64Value user = CRI__INT64_VALUE__INIT;
    user.value = fake.image_user;
    image.uid = &user;
    response.image = &image;
    image.id = id;
    *out = fake_copy(&response);
    return 0;
}

static inline int fake_image_status(struct cri_runtime *rt, const char *name, Cri__ImageStatusResponse **out,
                                    struct err *err)
{
    (void)rt, (void)name;
    return FAKE_REQUEST(false, err, fake_find_image(out), FAKE_DROP(out));
}

static inline int fake_image_fs_info(struct cri_runtime *rt, Cri__ImageFsInfoResponse **out, struct err *err)
{
    (void)rt, (void)out;
    return err_set(err, ERR_METHOD, "images take no space");
}

static inline struct cri_runtime *fake_runtime(void)
{
    static const struct cri_ops ops = {.version = fake_version,
                                       .status = fake_status,
                                       .run_sandbox = fake_run_sandbox,
                                       .stop_sandbox = fake_stop_sandbox,
                                       .remove_sandbox = fake_remove_sandbox,
                                       .sandbox_status = fake_sandbox_status,
                                       .list_sandboxes = fake_list_sandboxes,
                                       .create_container = fake_create_container,
                                       .start_container = fake_start_container,
                                       .stop_container = fake_stop_container,
                                       .remove_container = fake_remove_container,
                                       .list_containers = fake_list_containers,
                                       .list_pod = fake_list_pod,
                                       .reopen_log = fake_reopen_log,
                                       .container_status = fake_container_status,
                                       .exec_sync = fake_exec_sync,
                                       .list_images = fake_list_images,
                                       .image_status = fake_image_status,
                                       .image_fs_info = fake_image_fs_info,
                                       .watch_exits = fake_watch_exits};
    static struct cri_runtime runtime = {&ops};
    return &runtime;
}

#endif
