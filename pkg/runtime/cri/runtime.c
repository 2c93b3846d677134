/* The CRI calls over gRPC: each packs its request, and names its method and its timeout. */
#include "cri/runtime.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cgroup/pod_freeze.h"
#include "codec/json.h"
#include "cri/grpc.h"
#include "cri/pull.h"
#include "cri/runtime_metrics.h"

#include <poll.h>
#include <stdatomic.h>

#define RUNTIME "/runtime.v1.RuntimeService/"
#define IMAGE "/runtime.v1.ImageService/"
#define SNAPSHOTS GRPC_CONTAINERD "snapshots.v1.Snapshots/"

/* A sandbox may have to wait for the network plugins; a pull unpacks when its last byte has come. */
#define TIMEOUT_MS (2 * 60 * 1000)
#define LIST_POD_TIMEOUT_MS 10000
#define PULL_PATIENCE_US (INT64_C(30) * 60 * 1000000)
#define COMMAND_START_US 2000000
#define THAW_POLL_MS 10

struct client {
    struct cri_runtime runtime;
    struct grpc_channel *channel;
    atomic_uint commands;       /* that are running, … */
    _Atomic int64_t command_us; /* … and when the last one began */
    atomic_bool aborting;
};

static struct grpc_channel *channel_of(struct cri_runtime *rt)
{
    return ((struct client *)rt)->channel;
}

static int call(struct cri_runtime *rt, const char *method, const ProtobufCMessage *request,
                const ProtobufCMessageDescriptor *type, int64_t timeout_ms, ProtobufCMessage **out,
                struct err *err)
{
    int64_t began_us = clock_mono_us();
    struct err own;
    err = err ?: &own;
    int rc = grpc_call(channel_of(rt), method, request, type, timeout_ms, out, err);
    /* While it starts, containerd 1.6 answers this without a code. */
    if (rc && !strcmp(err->message, "server is not initialized yet"))
        rc = err->code = ERR_UNAVAILABLE;
    cri_metrics_record(method, began_us, rc);
    return rc;
}

#define CALL(rt, method, request, type, timeout_ms, out, err)                                              \
    call(rt, method, &(request)->base, &cri__##type##__descriptor, timeout_ms, (ProtobufCMessage **)(out), \
         err)

static int call_empty(struct cri_runtime *rt, const char *method, const ProtobufCMessage *request,
                      int64_t timeout_ms, struct err *err)
{
    return call(rt, method, request, NULL, timeout_ms, NULL, err);
}

static int rt_version(struct cri_runtime *rt, Cri__VersionResponse **out, struct err *err)
{
    Cri__VersionRequest request = CRI__VERSION_REQUEST__INIT;
    request.version = (char *)(uintptr_t) "0.1.0";
    return CALL(rt, RUNTIME "Version", &request, version_response, TIMEOUT_MS, out, err);
}

static int rt_status(struct cri_runtime *rt, Cri__StatusResponse **out, struct err *err)
{
    Cri__StatusRequest request = CRI__STATUS_REQUEST__INIT;
    return CALL(rt, RUNTIME "Status", &request, status_response, TIMEOUT_MS, out, err);
}

/* protobuf-c's fields are not const, but packing does not change them. */
static char *field(const char *text)
{
    return (char *)(uintptr_t)(text ? text : "");
}

static int rt_run_sandbox(struct cri_runtime *rt, Cri__PodSandboxConfig *config, const char *handler,
                          char **id, struct err *err)
{
    Cri__RunPodSandboxRequest request = CRI__RUN_POD_SANDBOX_REQUEST__INIT;
    Cri__RunPodSandboxResponse *response = NULL;
    request.config = config;
    request.runtime_handler = field(handler);
    int rc =
        CALL(rt, RUNTIME "RunPodSandbox", &request, run_pod_sandbox_response, 2 * TIMEOUT_MS, &response, err);
    if (rc == 0)
        *id = mem_strdup(response->pod_sandbox_id);
    cri_free(response);
    return rc;
}

static int rt_stop_sandbox(struct cri_runtime *rt, const char *id, struct err *err)
{
    Cri__PodSandboxRequest request = CRI__POD_SANDBOX_REQUEST__INIT;
    request.pod_sandbox_id = field(id);
    return call_empty(rt, RUNTIME "StopPodSandbox", &request.base, TIMEOUT_MS, err);
}

static int rt_remove_sandbox(struct cri_runtime *rt, const char *id, struct err *err)
{
    Cri__PodSandboxRequest request = CRI__POD_SANDBOX_REQUEST__INIT;
    request.pod_sandbox_id = field(id);
    return call_empty(rt, RUNTIME "RemovePodSandbox", &request.base, TIMEOUT_MS, err);
}

static int rt_sandbox_status(struct cri_runtime *rt, const char *id, Cri__PodSandboxStatusResponse **out,
                             struct err *err)
{
    Cri__PodSandboxRequest request = CRI__POD_SANDBOX_REQUEST__INIT;
    request.pod_sandbox_id = field(id);
    return CALL(rt, RUNTIME "PodSandboxStatus", &request, pod_sandbox_status_response, TIMEOUT_MS, out, err);
}

static int rt_list_sandboxes(struct cri_runtime *rt, Cri__ListPodSandboxResponse **out, struct err *err)
{
    Cri__ListPodSandboxRequest request = CRI__LIST_POD_SANDBOX_REQUEST__INIT;
    return CALL(rt, RUNTIME "ListPodSandbox", &request, list_pod_sandbox_response, TIMEOUT_MS, out, err);
}

static int rt_create_container(struct cri_runtime *rt, const char *sandbox, Cri__ContainerConfig *config,
                               Cri__PodSandboxConfig *sandbox_config, char **id, struct err *err)
{
    Cri__CreateContainerRequest request = CRI__CREATE_CONTAINER_REQUEST__INIT;
    Cri__CreateContainerResponse *response = NULL;
    request.pod_sandbox_id = field(sandbox);
    request.config = config;
    request.sandbox_config = sandbox_config;
    int rc =
        CALL(rt, RUNTIME "CreateContainer", &request, create_container_response, TIMEOUT_MS, &response, err);
    if (rc == 0)
        *id = mem_strdup(response->container_id);
    cri_free(response);
    return rc;
}

static int container_call(struct cri_runtime *rt, const char *method, const char *id, struct err *err)
{
    Cri__ContainerRequest request = CRI__CONTAINER_REQUEST__INIT;
    request.container_id = field(id);
    return call_empty(rt, method, &request.base, TIMEOUT_MS, err);
}

static int rt_start_container(struct cri_runtime *rt, const char *id, struct err *err)
{
    return container_call(rt, RUNTIME "StartContainer", id, err);
}

static int rt_resize_container(struct cri_runtime *rt, const char *id,
                               Cri__LinuxContainerResources *resources, struct err *err)
{
    Cri__UpdateContainerResourcesRequest request = CRI__UPDATE_CONTAINER_RESOURCES_REQUEST__INIT;
    request.container_id = field(id);
    request.resources = resources;
    return call_empty(rt, RUNTIME "UpdateContainerResources", &request.base, TIMEOUT_MS, err);
}

static int rt_stop_container(struct cri_runtime *rt, const char *id, int64_t grace_s, struct err *err)
{
    Cri__StopContainerRequest request = CRI__STOP_CONTAINER_REQUEST__INIT;
    request.container_id = field(id);
    request.timeout = grace_s;
    return call_empty(rt, RUNTIME "StopContainer", &request.base, TIMEOUT_MS + grace_s * 1000, err);
}

static int rt_remove_container(struct cri_runtime *rt, const char *id, struct err *err)
{
    return container_call(rt, RUNTIME "RemoveContainer", id, err);
}

static int rt_list_containers(struct cri_runtime *rt, const char *sandbox, Cri__ListContainersResponse **out,
                              struct err *err)
{
    Cri__ContainerFilter filter = CRI__CONTAINER_FILTER__INIT;
    Cri__ListContainersRequest request = CRI__LIST_CONTAINERS_REQUEST__INIT;
    filter.pod_sandbox_id = field(sandbox);
    request.filter = &filter;
    return CALL(rt, RUNTIME "ListContainers", &request, list_containers_response, TIMEOUT_MS, out, err);
}

static int rt_list_pod(struct cri_runtime *rt, const char *uid, Cri__ListPodSandboxResponse **sandboxes,
                       Cri__ListContainersResponse **containers, struct err *err)
{
    Cri__Pair label = CRI__PAIR__INIT, *selector = &label;
    Cri__PodSandboxFilter sandbox_filter = CRI__POD_SANDBOX_FILTER__INIT;
    Cri__ContainerFilter container_filter = CRI__CONTAINER_FILTER__INIT;
    Cri__ListPodSandboxRequest first = CRI__LIST_POD_SANDBOX_REQUEST__INIT;
    Cri__ListContainersRequest second = CRI__LIST_CONTAINERS_REQUEST__INIT;
    Cri__ListPodSandboxResponse *found = NULL;
    label.key = field(LABEL_POD_UID);
    label.value = field(uid);
    sandbox_filter.label_selector = container_filter.label_selector = &selector;
    sandbox_filter.n_label_selector = container_filter.n_label_selector = 1;
    first.filter = &sandbox_filter;
    second.filter = &container_filter;
    int rc = CALL(rt, RUNTIME "ListPodSandbox", &first, list_pod_sandbox_response, LIST_POD_TIMEOUT_MS,
                  &found, err)
                 ?: CALL(rt, RUNTIME "ListContainers", &second, list_containers_response, LIST_POD_TIMEOUT_MS,
                         containers, err);
    if (rc)
        cri_free(found);
    else
        *sandboxes = found;
    return rc;
}

static int rt_container_status(struct cri_runtime *rt, const char *id, Cri__ContainerStatusResponse **out,
                               struct err *err)
{
    Cri__ContainerRequest request = CRI__CONTAINER_REQUEST__INIT;
    request.container_id = field(id);
    return CALL(rt, RUNTIME "ContainerStatus", &request, container_status_response, TIMEOUT_MS, out, err);
}

static int rt_list_stats(struct cri_runtime *rt, Cri__ListContainerStatsResponse **out, struct err *err)
{
    Cri__ListContainerStatsRequest request = CRI__LIST_CONTAINER_STATS_REQUEST__INIT;
    return CALL(rt, RUNTIME "ListContainerStats", &request, list_container_stats_response, TIMEOUT_MS, out,
                err);
}

static int rt_reopen_log(struct cri_runtime *rt, const char *id, struct err *err)
{
    return container_call(rt, RUNTIME "ReopenContainerLog", id, err);
}

static size_t command_length(const char *const *command)
{
    size_t n = 0;
    while (command && command[n])
        n++;
    return n;
}

/* The wait is here, and not only in the runtime's wrapper, where it would stall the shim that other pods
 * share.
 */
static int await_thaw(struct cri_runtime *rt, const char *id, int64_t limit_ms, struct err *err)
{
    int64_t until_us = clock_mono_us() + limit_ms * 1000;
    for (; pod_freeze_holds(id); poll(NULL, 0, THAW_POLL_MS))
        if (((struct client *)rt)->aborting || clock_mono_us() >= until_us)
            return err_set(err, ERR_UNAVAILABLE, "the container is frozen for a copy of its volume");
    return 0;
}

static int rt_exec_sync(struct cri_runtime *rt, const char *id, const char *const *command, int64_t timeout_s,
                        Cri__ExecSyncResponse **out, struct err *err)
{
    Cri__ExecSyncRequest request = CRI__EXEC_SYNC_REQUEST__INIT;
    request.container_id = field(id);
    request.n_cmd = command_length(command);
    request.cmd = (char **)(uintptr_t)command;
    request.timeout = timeout_s;
    if (await_thaw(rt, id, timeout_s > 0 ? timeout_s * 1000 : TIMEOUT_MS, err))
        return ERR_UNAVAILABLE;
    /* The runtime ends the command in time; the margin is for a runtime that stalls. */
    int64_t limit_ms = timeout_s > 0 ? timeout_s * 1000 + TIMEOUT_MS : 0;
    struct client *client = (struct client *)rt;
    client->command_us = clock_mono_us();
    client->commands++;
    int rc = client->aborting
                 ? err_set(err, ERR_UNAVAILABLE, "katena is stopping")
                 : CALL(rt, RUNTIME "ExecSync", &request, exec_sync_response, limit_ms, out, err);
    client->commands--;
    return rc;
}

static int url_call(struct cri_runtime *rt, const char *method, const ProtobufCMessage *request, char **url,
                    struct err *err)
{
    Cri__UrlResponse *response = NULL;
    int rc = call(rt, method, request, &cri__url_response__descriptor, TIMEOUT_MS,
                  (ProtobufCMessage **)&response, err);
    if (rc == 0)
        *url = mem_strdup(response->url);
    cri_free(response);
    return rc;
}

static int rt_exec(struct cri_runtime *rt, const char *id, const struct cri_exec *exec, char **url,
                   struct err *err)
{
    Cri__ExecRequest request = CRI__EXEC_REQUEST__INIT;
    request.container_id = field(id);
    request.n_cmd = command_length(exec->command);
    request.cmd = (char **)(uintptr_t)exec->command;
    request.tty = exec->tty;
    request.stdin = exec->stdin_;
    request.stdout = exec->stdout_;
    request.stderr = exec->stderr_;
    return await_thaw(rt, id, TIMEOUT_MS, err) ?: url_call(rt, RUNTIME "Exec", &request.base, url, err);
}

static int rt_attach(struct cri_runtime *rt, const char *id, const struct cri_exec *exec, char **url,
                     struct err *err)
{
    Cri__AttachRequest request = CRI__ATTACH_REQUEST__INIT;
    request.container_id = field(id);
    request.tty = exec->tty;
    request.stdin = exec->stdin_;
    request.stdout = exec->stdout_;
    request.stderr = exec->stderr_;
    return url_call(rt, RUNTIME "Attach", &request.base, url, err);
}

static int rt_port_forward(struct cri_runtime *rt, const char *sandbox, const int *ports, size_t port_count,
                           char **url, struct err *err)
{
    Cri__PortForwardRequest request = CRI__PORT_FORWARD_REQUEST__INIT;
    int32_t *list mem_auto = mem_calloc(port_count + 1, sizeof(*list));
    for (size_t i = 0; i < port_count; i++)
        list[i] = ports[i];
    request.pod_sandbox_id = field(sandbox);
    request.n_port = port_count;
    request.port = list;
    return url_call(rt, RUNTIME "PortForward", &request.base, url, err);
}

static int rt_list_images(struct cri_runtime *rt, Cri__ListImagesResponse **out, struct err *err)
{
    Cri__ListImagesRequest request = CRI__LIST_IMAGES_REQUEST__INIT;
    return CALL(rt, IMAGE "ListImages", &request, list_images_response, TIMEOUT_MS, out, err);
}

static int rt_image_status(struct cri_runtime *rt, const char *image, Cri__ImageStatusResponse **out,
                           struct err *err)
{
    Cri__ImageSpec spec = CRI__IMAGE_SPEC__INIT;
    Cri__ImageRequest request = CRI__IMAGE_REQUEST__INIT;
    spec.image = field(image);
    request.image = &spec;
    request.verbose = true;
    return CALL(rt, IMAGE "ImageStatus", &request, image_status_response, TIMEOUT_MS, out, err);
}

static int rt_pull_image(struct cri_runtime *rt, const char *image, const struct cri_login *login,
                         struct err *err)
{
    Cri__ImageSpec spec = CRI__IMAGE_SPEC__INIT;
    Cri__AuthConfig auth = CRI__AUTH_CONFIG__INIT;
    Cri__PullImageRequest request = CRI__PULL_IMAGE_REQUEST__INIT;
    spec.image = field(image);
    request.image = &spec;
    if (login) {
        auth.username = field(login->username);
        auth.password = field(login->password);
        request.auth = &auth;
    }
    return cri_pull(channel_of(rt), &request.base, PULL_PATIENCE_US, err);
}

static int rt_remove_image(struct cri_runtime *rt, const char *image, struct err *err)
{
    Cri__ImageSpec spec = CRI__IMAGE_SPEC__INIT;
    Cri__ImageRequest request = CRI__IMAGE_REQUEST__INIT;
    spec.image = field(image);
    request.image = &spec;
    return call_empty(rt, IMAGE "RemoveImage", &request.base, TIMEOUT_MS, err);
}

static int rt_image_fs_info(struct cri_runtime *rt, Cri__ImageFsInfoResponse **out, struct err *err)
{
    Cri__Empty request = CRI__EMPTY__INIT;
    return CALL(rt, IMAGE "ImageFsInfo", &request, image_fs_info_response, TIMEOUT_MS, out, err);
}

static json_t *image_info(const Cri__ImageStatusResponse *status)
{
    const char *text = cri_pair_get(status->info, status->n_info, "info");
    return text ? json_parse(text, strlen(text), NULL) : NULL;
}

static Cri__SnapshotRequest view_request(const struct cri_view *view)
{
    Cri__SnapshotRequest request = CRI__SNAPSHOT_REQUEST__INIT;
    request.snapshotter = field(view->snapshotter);
    request.key = field(view->key);
    return request;
}

static int rt_view_image(struct cri_runtime *rt, const struct cri_view *view,
                         const Cri__ImageStatusResponse *image, Cri__SnapshotResponse **out, struct err *err)
{
    Cri__SnapshotRequest request = view_request(view);
    if (!image)
        return CALL(rt, SNAPSHOTS "Mounts", &request, snapshot_response, TIMEOUT_MS, out, err);
    mem_auto char *top = cri_image_top_layer(image);
    if (!*top)
        return err_set(err, ERR_INTERNAL, "the runtime does not report the layers of the image");
    Cri__Pair kept = CRI__PAIR__INIT, *labels = &kept;
    kept.key = field("containerd.io/gc.root");
    kept.value = field("katena");
    request.parent = top;
    request.labels = &labels;
    request.n_labels = 1;
    return CALL(rt, SNAPSHOTS "View", &request, snapshot_response, TIMEOUT_MS, out, err);
}

static int rt_remove_view(struct cri_runtime *rt, const struct cri_view *view, struct err *err)
{
    Cri__SnapshotRequest request = view_request(view);
    return call_empty(rt, SNAPSHOTS "Remove", &request.base, TIMEOUT_MS, err);
}

struct exit_watch {
    bool (*fn)(void *arg, const char *container_id);
    void *arg;
};

/* containerd publishes /tasks/delete once the ended process of a container (or of an exec in it, which then
 * has an id of its own) has been reaped. */
static bool on_envelope(void *arg, const void *message, size_t len)
{
    struct exit_watch *watch = arg;
    if (!message)
        return watch->fn(watch->arg, NULL);
    Cri__Envelope *envelope = cri__envelope__unpack(NULL, len, message);
    bool go_on = true;
    if (envelope && envelope->event && strcmp(envelope->topic, "/tasks/delete") == 0) {
        Cri__TaskDelete *event =
            cri__task_delete__unpack(NULL, envelope->event->value.len, envelope->event->value.data);
        if (event && (event->id[0] == '\0' || strcmp(event->id, event->container_id) == 0))
            go_on = watch->fn(watch->arg, event->container_id);
        cri_free(event);
    }
    cri_free(envelope);
    return go_on;
}

static int rt_watch_exits(struct cri_runtime *rt, bool (*fn)(void *arg, const char *container_id), void *arg,
                          struct err *err)
{
    struct exit_watch watch = {fn, arg};
    char *filters[] = {field("topic==\"/tasks/delete\",namespace==\"k8s.io\"")};
    Cri__SubscribeRequest request = CRI__SUBSCRIBE_REQUEST__INIT;
    request.n_filters = 1;
    request.filters = filters;
    return grpc_stream(channel_of(rt), GRPC_CONTAINERD "events.v1.Events/Subscribe", &request.base,
                       on_envelope, &watch, err);
}

static const struct cri_ops client_ops = {
    .version = rt_version,
    .status = rt_status,
    .run_sandbox = rt_run_sandbox,
    .stop_sandbox = rt_stop_sandbox,
    .remove_sandbox = rt_remove_sandbox,
    .sandbox_status = rt_sandbox_status,
    .list_sandboxes = rt_list_sandboxes,
    .create_container = rt_create_container,
    .start_container = rt_start_container,
    .resize_container = rt_resize_container,
    .stop_container = rt_stop_container,
    .remove_container = rt_remove_container,
    .list_containers = rt_list_containers,
    .list_pod = rt_list_pod,
    .container_status = rt_container_status,
    .list_stats = rt_list_stats,
    .reopen_log = rt_reopen_log,
    .exec_sync = rt_exec_sync,
    .exec = rt_exec,
    .attach = rt_attach,
    .port_forward = rt_port_forward,
    .list_images = rt_list_images,
    .image_status = rt_image_status,
    .pull_image = rt_pull_image,
    .remove_image = rt_remove_image,
    .image_fs_info = rt_image_fs_info,
    .view_image = rt_view_image,
    .remove_view = rt_remove_view,
    .watch_exits = rt_watch_exits,
};

struct cri_runtime *cri_connect(const char *socket_path)
{
    struct client *client = mem_zalloc(sizeof(*client));
    client->runtime.ops = &client_ops;
    client->channel = grpc_open(socket_path);
    return &client->runtime;
}

void cri_disconnect(struct cri_runtime *rt)
{
    if (!rt)
        return;
    grpc_close(channel_of(rt));
    free(rt);
}

/* A command that is called off while containerd starts it can leave the container's shim waiting for its
 * pipes, for 30 s in which it answers nothing else. */
void cri_abort(struct cri_runtime *rt)
{
    struct client *client = (struct client *)rt;
    client->aborting = true;
    int64_t until_us = client->command_us + COMMAND_START_US;
    while (client->commands && clock_mono_us() < until_us)
        poll(NULL, 0, 2);
    grpc_abort(channel_of(rt));
}

const char *cri_pair_get(Cri__Pair *const *pairs, size_t count, const char *key)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(pairs[i]->key, key) == 0)
            return pairs[i]->value;
    return NULL;
}

char *cri_image_user(const Cri__ImageStatusResponse *status)
{
    json_auto_t *info = image_info(status);
    return mem_strdup(json_str_or_empty(info, "imageSpec", "config", "User"));
}

char *cri_image_top_layer(const Cri__ImageStatusResponse *status)
{
    json_auto_t *info = image_info(status);
    return mem_strdup(json_str_or_empty(info, "chainID"));
}

const char *cri_snapshotter(const Cri__ImageFsInfoResponse *info)
{
    static const char folder[] = "/io.containerd.snapshotter.v1.";
    const Cri__FilesystemIdentifier *fs =
        info->n_image_filesystems ? info->image_filesystems[0]->fs_id : NULL;
    const char *last = fs ? strrchr(fs->mountpoint, '/') : NULL;
    return last && !strncmp(last, folder, strlen(folder)) ? last + strlen(folder) : NULL;
}
