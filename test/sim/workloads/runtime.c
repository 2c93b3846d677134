/*
 * A container runtime in memory, behind the kubelet's table of CRI calls. Every image is present. A
 * container's command names its workload and version, and binaries.c plays it. See world.h.
 */
#include "world.h"

#include "base/file.h"
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "kubelet/kubelet_internal.h"
#include "volume/volume.h"

#include <stdio.h>
#include <string.h>

#define ID_SIZE 17
#define IMAGE_ID "sha256:0000000000000000000000000000000000000000000000000000000000000001"
#define HEARTBEAT_US (20 * SECOND) /* the kubelet needs it only to stop, and to see the clock jump */

struct sandbox {
    char id[ID_SIZE], ip[24];
    const struct sim_node *node;
    Cri__PodSandboxConfig *config;
    bool ready, removed;
    struct sandbox *next;
};

/* A container as the runtime knows it. */
struct entry {
    struct container run;
    char id[ID_SIZE];
    struct sandbox *sandbox;
    Cri__ContainerConfig *config;
    bool removed, exit_reported;
};

static struct sandbox *sandboxes;
static struct wait_queue exits[NODES_MAX];
static int last_number;

#define each_entry(e)                                                                            \
    for (struct entry *e = (struct entry *)world.containers; e; e = (struct entry *)e->run.next) \
        if (e->run.node == node_here() && !e->removed)

/* A deep copy, as the real client's answers are. */
static void *copy_message(const void *message)
{
    const ProtobufCMessage *original = message;
    mem_auto uint8_t *bytes = mem_alloc(protobuf_c_message_get_packed_size(original) + 1);
    size_t len = protobuf_c_message_pack(original, bytes);
    return protobuf_c_message_unpack(original->descriptor, NULL, len, bytes);
}

static int64_t nanoseconds(int64_t at_us)
{
    return at_us ? system_wall_us(at_us) * 1000 : 0;
}

static void take_time(void)
{
    fiber_sleep(dice_between(&chance, 20 * MS, 400 * MS));
}

/* ---- containers ---- */

static struct entry *find_entry(const char *id, struct err *err)
{
    each_entry(e)
    {
        if (!strcmp(e->id, id))
            return e;
    }
    err_set(err, ERR_NOT_FOUND, "no container %s", id);
    return NULL;
}

static Cri__ContainerState state_of(const struct entry *e)
{
    return e->run.ended_us     ? CRI__CONTAINER_STATE__CONTAINER_EXITED
           : e->run.started_us ? CRI__CONTAINER_STATE__CONTAINER_RUNNING
                               : CRI__CONTAINER_STATE__CONTAINER_CREATED;
}

void runtime_container_ended(struct container *c, enum container_end end, int exit_code)
{
    static const char *const ends[] = {
        [END_EXITED] = "has exited", [END_STOPPED] = "was stopped", [END_POWER_CUT] = "has lost power"};
    c->ended_us = now_us();
    c->end = end;
    c->exit_code = exit_code;
    if (c->leads_us && !c->led_until_us)
        c->led_until_us = now_us();
    trace("container %d of %s %s (%d)", c->number, c->pod, ends[end], exit_code);
    fiber_wake_all(&c->changed);
    fiber_wake_all(&exits[c->node->index]);
}

/* What pkg/storage/replication freezes. */
static char *make_freezer(const char *id)
{
    mem_auto char *dir = mem_printf("/sys/fs/cgroup/freezer" POD_CGROUP_ROOT "/%s", id);
    char *path = mem_printf("%s/freezer.state", dir);
    struct err err;
    if (volume_make_dirs(dir, 0755, &err) || file_replace(path, "THAWED", strlen("THAWED"), &err))
        give_up("%s", err.message);
    return path;
}

static void describe_run(struct entry *e)
{
    struct container *c = &e->run;
    const Cri__PodSandboxMetadata *pod = e->sandbox->config->metadata;
    snprintf(c->pod, sizeof(c->pod), "%s", pod->name);
    snprintf(c->pod_uid, sizeof(c->pod_uid), "%s", pod->uid);
    each_workload(w)
    {
        if (w->number == atoi(e->config->command[0]))
            c->workload = w;
    }
    c->version = atoi(e->config->command[1]);
    for (size_t i = 0; i < e->config->n_mounts; i++)
        if (!strcmp(e->config->mounts[i]->container_path, "/data"))
            c->volume = realpath(e->config->mounts[i]->host_path, NULL);
    c->freezer = c->volume ? make_freezer(e->id) : NULL;
}

static struct sandbox *find_sandbox(const char *id, struct err *err)
{
    for (struct sandbox *s = sandboxes; s; s = s->next)
        if (!s->removed && !strcmp(s->id, id))
            return s;
    err_set(err, ERR_NOT_FOUND, "no sandbox %s", id);
    return NULL;
}

static int create_container(struct cri_runtime *rt, const char *sandbox_id, Cri__ContainerConfig *config,
                            Cri__PodSandboxConfig *sandbox_config, char **id, struct err *err)
{
    (void)rt, (void)sandbox_config;
    struct sandbox *sandbox = find_sandbox(sandbox_id, err);
    if (!sandbox)
        return ERR_NOT_FOUND;
    struct entry *e = mem_alloc(sizeof(*e));
    *e = (struct entry){.run = {.number = ++last_number, .node = node_here(), .next = world.containers},
                        .sandbox = sandbox,
                        .config = copy_message(config)};
    snprintf(e->id, sizeof(e->id), "%016x", e->run.number);
    describe_run(e);
    world.containers = &e->run;
    *id = mem_strdup(e->id);
    return 0;
}

static int start_container(struct cri_runtime *rt, const char *id, struct err *err)
{
    (void)rt;
    take_time();
    struct entry *e = find_entry(id, err);
    if (!e)
        return ERR_NOT_FOUND;
    if (state_of(e) != CRI__CONTAINER_STATE__CONTAINER_CREATED || !e->sandbox->ready)
        return err_set(err, ERR_INTERNAL, "container %s cannot be started", id);
    e->run.started_us = now_us();
    trace("container %d of %s (%.8s) starts, version %d%s%s", e->run.number, e->run.pod, e->run.pod_uid,
          e->run.version, e->run.volume ? ", on " : "", e->run.volume ?: "");
    program_start(&e->run);
    return 0;
}

/* Programs end by themselves within the shortest grace period. */
static void stop(struct container *c)
{
    if (!c->started_us || c->ended_us)
        return;
    c->stop_asked_us = c->stop_asked_us ?: now_us();
    fiber_wake_all(&c->changed);
    while (!c->ended_us)
        fiber_wait(&c->changed, NEVER);
}

static int stop_container(struct cri_runtime *rt, const char *id, int64_t grace_s, struct err *err)
{
    (void)rt, (void)grace_s;
    struct entry *e = find_entry(id, err);
    if (e)
        stop(&e->run);
    return e ? 0 : ERR_NOT_FOUND;
}

static int remove_container(struct cri_runtime *rt, const char *id, struct err *err)
{
    int rc = stop_container(rt, id, 0, err);
    struct entry *e = rc ? NULL : find_entry(id, err);
    if (e)
        e->removed = true;
    return rc;
}

static int container_status(struct cri_runtime *rt, const char *id, Cri__ContainerStatusResponse **out,
                            struct err *err)
{
    (void)rt;
    struct entry *e = find_entry(id, err);
    if (!e)
        return ERR_NOT_FOUND;
    Cri__ContainerStatusResponse response = CRI__CONTAINER_STATUS_RESPONSE__INIT;
    Cri__ContainerStatus status = CRI__CONTAINER_STATUS__INIT;
    response.status = &status;
    status.id = e->id;
    status.metadata = e->config->metadata;
    status.state = state_of(e);
    status.started_at = nanoseconds(e->run.started_us);
    status.finished_at = nanoseconds(e->run.ended_us);
    status.exit_code = e->run.exit_code;
    status.reason = (char *)(!e->run.ended_us ? "" : e->run.exit_code ? "Error" : "Completed");
    status.image = e->config->image;
    status.image_ref = (char *)IMAGE_ID;
    status.labels = e->config->labels, status.n_labels = e->config->n_labels;
    status.annotations = e->config->annotations, status.n_annotations = e->config->n_annotations;
    *out = copy_message(&response);
    return 0;
}

/* uid NULL: of all pods. */
static bool is_of_pod(const struct sandbox *s, const char *uid)
{
    return !uid || !strcmp(s->config->metadata->uid, uid);
}

static Cri__ListContainersResponse *find_containers(const char *sandbox, const char *uid)
{
    Cri__ListContainersResponse *list =
        copy_message(&(Cri__ListContainersResponse)CRI__LIST_CONTAINERS_RESPONSE__INIT);
    each_entry(e)
    {
        if ((sandbox && strcmp(sandbox, e->sandbox->id) != 0) || !is_of_pod(e->sandbox, uid))
            continue;
        Cri__Container item = CRI__CONTAINER__INIT;
        item.id = e->id;
        item.pod_sandbox_id = e->sandbox->id;
        item.metadata = e->config->metadata;
        item.image_ref = (char *)IMAGE_ID;
        item.state = state_of(e);
        item.labels = e->config->labels, item.n_labels = e->config->n_labels;
        item.annotations = e->config->annotations, item.n_annotations = e->config->n_annotations;
        list->containers =
            mem_reallocarray(list->containers, list->n_containers + 1, sizeof(*list->containers));
        list->containers[list->n_containers++] = copy_message(&item);
    }
    return list;
}

static int list_containers(struct cri_runtime *rt, const char *sandbox, Cri__ListContainersResponse **out,
                           struct err *err)
{
    (void)rt, (void)err;
    *out = find_containers(sandbox, NULL);
    return 0;
}

static struct entry *next_exit(void)
{
    each_entry(e)
    {
        if (e->run.ended_us && !e->exit_reported)
            return e;
    }
    return NULL;
}

static int watch_exits(struct cri_runtime *rt, bool (*fn)(void *arg, const char *id), void *arg,
                       struct err *err)
{
    (void)rt, (void)err;
    for (struct entry *e = NULL; fn(arg, e ? e->id : NULL);) {
        if (!next_exit())
            fiber_wait(&exits[node_here()->index], now_us() + HEARTBEAT_US);
        if ((e = next_exit()))
            e->exit_reported = true;
    }
    return 0;
}

/* The product reads that from the mounts of all processes. */
WRAP(bool, kept_directory_is_mounted, const char *path)
{
    each_entry(e)
    {
        if (e->run.volume && !strcmp(e->run.volume, path) && e->run.started_us && !e->run.ended_us)
            return true;
    }
    return false;
}

/* ---- sandboxes ---- */

static Cri__PodSandboxState sandbox_state(const struct sandbox *s)
{
    return s->ready ? CRI__POD_SANDBOX_STATE__SANDBOX_READY : CRI__POD_SANDBOX_STATE__SANDBOX_NOTREADY;
}

static int run_sandbox(struct cri_runtime *rt, Cri__PodSandboxConfig *config, const char *handler, char **id,
                       struct err *err)
{
    (void)rt, (void)handler, (void)err;
    take_time();
    struct sandbox *s = mem_alloc(sizeof(*s));
    *s = (struct sandbox){
        .node = node_here(), .config = copy_message(config), .ready = true, .next = sandboxes};
    sandboxes = s;
    snprintf(s->id, sizeof(s->id), "%016x", ++last_number);
    snprintf(s->ip, sizeof(s->ip), "10.42.%d.%d", (uint8_t)s->node->index, 2 + last_number % 250);
    *id = mem_strdup(s->id);
    return 0;
}

static int stop_sandbox(struct cri_runtime *rt, const char *id, struct err *err)
{
    (void)rt;
    struct sandbox *s = find_sandbox(id, err);
    if (!s)
        return ERR_NOT_FOUND;
    each_entry(e)
    {
        if (e->sandbox == s)
            stop(&e->run);
    }
    s->ready = false;
    return 0;
}

static int remove_sandbox(struct cri_runtime *rt, const char *id, struct err *err)
{
    struct sandbox *s = stop_sandbox(rt, id, err) ? NULL : find_sandbox(id, err);
    if (!s)
        return ERR_NOT_FOUND;
    each_entry(e)
    {
        e->removed = e->sandbox == s;
    }
    s->removed = true;
    return 0;
}

static int sandbox_status(struct cri_runtime *rt, const char *id, Cri__PodSandboxStatusResponse **out,
                          struct err *err)
{
    (void)rt;
    struct sandbox *s = find_sandbox(id, err);
    if (!s)
        return ERR_NOT_FOUND;
    Cri__PodSandboxStatusResponse response = CRI__POD_SANDBOX_STATUS_RESPONSE__INIT;
    Cri__PodSandboxStatus status = CRI__POD_SANDBOX_STATUS__INIT;
    Cri__PodSandboxNetworkStatus network = CRI__POD_SANDBOX_NETWORK_STATUS__INIT;
    response.status = &status;
    status.id = s->id;
    status.state = sandbox_state(s);
    status.network = &network;
    network.ip = s->ip;
    *out = copy_message(&response);
    return 0;
}

static Cri__ListPodSandboxResponse *find_sandboxes(const char *uid)
{
    Cri__ListPodSandboxResponse *list =
        copy_message(&(Cri__ListPodSandboxResponse)CRI__LIST_POD_SANDBOX_RESPONSE__INIT);
    for (struct sandbox *s = sandboxes; s; s = s->next) {
        if (s->removed || s->node != node_here() || !is_of_pod(s, uid))
            continue;
        Cri__PodSandbox item = CRI__POD_SANDBOX__INIT;
        item.id = s->id;
        item.metadata = s->config->metadata;
        item.state = sandbox_state(s);
        item.labels = s->config->labels, item.n_labels = s->config->n_labels;
        item.annotations = s->config->annotations, item.n_annotations = s->config->n_annotations;
        list->items = mem_reallocarray(list->items, list->n_items + 1, sizeof(*list->items));
        list->items[list->n_items++] = copy_message(&item);
    }
    return list;
}

static int list_sandboxes(struct cri_runtime *rt, Cri__ListPodSandboxResponse **out, struct err *err)
{
    (void)rt, (void)err;
    *out = find_sandboxes(NULL);
    return 0;
}

static int list_pod(struct cri_runtime *rt, const char *uid, Cri__ListPodSandboxResponse **found_sandboxes,
                    Cri__ListContainersResponse **found_containers, struct err *err)
{
    (void)rt, (void)err;
    *found_sandboxes = find_sandboxes(uid);
    *found_containers = find_containers(NULL, uid);
    return 0;
}

void runtime_power_off(const struct sim_node *node)
{
    for (struct sandbox *s = sandboxes; s; s = s->next)
        s->ready &= s->node != node;
    each_container(c)
    {
        if (c->node == node && !c->ended_us)
            runtime_container_ended(c, END_POWER_CUT, 255);
    }
}

/* ---- the runtime and its images ---- */

/* Containers write no logs. */
static int reopen_log(struct cri_runtime *rt, const char *id, struct err *err)
{
    (void)rt, (void)id, (void)err;
    return 0;
}

static int version(struct cri_runtime *rt, Cri__VersionResponse **out, struct err *err)
{
    (void)rt, (void)err;
    Cri__VersionResponse response = CRI__VERSION_RESPONSE__INIT;
    response.runtime_name = (char *)"containerd";
    response.runtime_version = (char *)"1.0.0";
    *out = copy_message(&response);
    return 0;
}

static int status(struct cri_runtime *rt, Cri__StatusResponse **out, struct err *err)
{
    (void)rt, (void)err;
    *out = copy_message(&(Cri__StatusResponse)CRI__STATUS_RESPONSE__INIT);
    return 0;
}

static int list_images(struct cri_runtime *rt, Cri__ListImagesResponse **out, struct err *err)
{
    (void)rt, (void)err;
    *out = copy_message(&(Cri__ListImagesResponse)CRI__LIST_IMAGES_RESPONSE__INIT);
    return 0;
}

static int image_status(struct cri_runtime *rt, const char *name, Cri__ImageStatusResponse **out,
                        struct err *err)
{
    (void)rt, (void)name, (void)err;
    Cri__ImageStatusResponse response = CRI__IMAGE_STATUS_RESPONSE__INIT;
    Cri__Image image = CRI__IMAGE__INIT;
    response.image = &image;
    image.id = (char *)IMAGE_ID;
    *out = copy_message(&response);
    return 0;
}

static int image_fs_info(struct cri_runtime *rt, Cri__ImageFsInfoResponse **out, struct err *err)
{
    (void)rt, (void)out;
    return err_set(err, ERR_METHOD, "images take no room");
}

WRAP(struct cri_runtime *, cri_connect, const char *endpoint)
{
    static const struct cri_ops ops = {.version = version,
                                       .status = status,
                                       .run_sandbox = run_sandbox,
                                       .stop_sandbox = stop_sandbox,
                                       .remove_sandbox = remove_sandbox,
                                       .sandbox_status = sandbox_status,
                                       .list_sandboxes = list_sandboxes,
                                       .create_container = create_container,
                                       .start_container = start_container,
                                       .stop_container = stop_container,
                                       .remove_container = remove_container,
                                       .list_containers = list_containers,
                                       .list_pod = list_pod,
                                       .reopen_log = reopen_log,
                                       .container_status = container_status,
                                       .list_images = list_images,
                                       .image_status = image_status,
                                       .image_fs_info = image_fs_info,
                                       .watch_exits = watch_exits};
    static struct cri_runtime runtime = {&ops}; /* the caller's host tells the node */
    (void)endpoint;
    return &runtime;
}

WRAP(int, cri_check_cgroup_driver, const char *endpoint, bool *systemd, struct err *err)
{
    (void)endpoint, (void)err;
    *systemd = false;
    return 0;
}
