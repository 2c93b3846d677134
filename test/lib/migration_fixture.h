/*
 * Two nodes, barn and shed, with the real migrator, over one API server. The pod "web" runs on barn. It has
 * an init container, the sidecar "side", the container "app", and the emptyDir "data".
 *
 * The test calls each sync of the pod itself, so it can stop a migration in any state. The program is linked
 * with --wrap for what needs a container runtime or root: the kubelet's operations on containers, CRIU,
 * cgroups, mounts and nft. Here a container is a struct run, whose writable layer is a real directory.
 */
#ifndef KATENA_TEST_MIGRATION_FIXTURE_H
#define KATENA_TEST_MIGRATION_FIXTURE_H

#include "api_admin.h"

#include "base/file.h"
#include "base/log.h"
#include "base/subprocess.h"
#include "base/tree_remove.h"
#include "client/merge_gate.h"
#include "client/task_pool.h"
#include "cri/checkpoint_restore.h"
#include "helpers/network.h"
#include "kubelet/kubelet_internal.h"
#include "migration/migration.h"
#include "migration/move_internal.h"
#include "pack/pack.h"
#include "volume/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/statvfs.h>

#define RUNS_MAX 32
#define POD_ADDRESS "10.42.1.5"

/* Declares and begins the function that the linker puts in the place of another. */
#define WRAP(type, name, ...)        \
    type __real_##name(__VA_ARGS__); \
    type __wrap_##name(__VA_ARGS__); \
    type __wrap_##name(__VA_ARGS__)

struct host {
    const char *name, *cidr;
    struct scratch dir;
    struct kubelet *kubelet;
    struct peer_rpc *rpc;
    bool has_sandbox, network_shut;
    char address[32]; /* of the sandbox; "": none */

    /* What the test sets. */
    const char *fails;  /* the operation that fails here: the name of its function */
    const char *image;  /* the ID of the pod's image */
    const char *follow; /* the path of a replicated volume that is to follow the pod here */
    unsigned free_percent;
    bool fills_up; /* its disk does when a container ends */
    int connections;
    bool unreachable;
};

/* One run of a container. */
struct run {
    struct host *host;
    char id[32], name[16], upper[128];
    char layer[200], memory_dir[200]; /* what it is to start with; "": nothing */
    char memory[32];                  /* the state of its processes; "": they have started anew */
    bool started, exited, killed, removed, frozen, stopped;
};

static struct api_fixture api;
static struct host barn, shed;
static struct err err;

static struct world {
    struct run runs[RUNS_MAX];
    size_t run_count;
    json_t *pod; /* as it was last seen */
    int moves;
    bool ran_twice, tracks_memory, criu_busy;
    enum gate_need closed_gate;
    bool merging;
    void (*while_saving)(const char *dir); /* when CRIU has written the first pages; may be NULL */
    struct buf synced;                     /* the paths that the migrator has synced, each in brackets */
} world;

static inline struct host *host_at(const char *path)
{
    for (struct host *h = &barn; h; h = h == &barn ? &shed : NULL)
        if (*h->dir.path && !strncmp(path, h->dir.path, strlen(h->dir.path)))
            return h;
    return NULL;
}

static inline struct host *host_of(const struct kubelet_pod *pod)
{
    return host_at(pod->kubelet->data_dir);
}

static inline int host_try(const struct host *h, const char *operation, struct err *why)
{
    return h->fails && !strcmp(h->fails, operation) ? err_set(why, ERR_IO, "%s has failed", operation) : 0;
}

static inline void write_text(const char *dir, const char *name, const char *text)
{
    mem_auto char *path = mem_printf("%s/%s", dir, name);
    if (volume_make_dirs(dir, 0700, &(struct err){0}) ||
        file_replace(path, text, strlen(text), &(struct err){0}))
        abort();
}

/* "": there is no such file. Valid until the next call. */
static inline const char *read_text(const char *dir, const char *name)
{
    static char text[64];
    buf_auto struct buf content = BUF_INIT;
    mem_auto char *path = mem_printf("%s/%s", dir, name);
    file_read(&content, path, NULL);
    snprintf(text, sizeof(text), "%s", buf_str(&content));
    return text;
}

/* ---- containers ---- */

static inline struct run *run_by_id(const char *id)
{
    for (size_t i = 0; i < world.run_count; i++)
        if (!strcmp(world.runs[i].id, id))
            return &world.runs[i];
    abort();
}

/* The newest that the node has of a container; NULL: none. */
static inline struct run *run_on(const struct host *h, const char *name)
{
    for (size_t i = world.run_count; i-- > 0;)
        if (world.runs[i].host == h && !world.runs[i].removed && !strcmp(world.runs[i].name, name))
            return &world.runs[i];
    return NULL;
}

static inline bool run_executes(const struct run *r)
{
    return r && r->started && !r->exited && !r->frozen && !r->stopped;
}

static inline bool pod_executes(const struct host *h)
{
    return run_executes(run_on(h, "app")) || run_executes(run_on(h, "side"));
}

static inline void note_execution(void)
{
    world.ran_twice |= pod_executes(&barn) && pod_executes(&shed);
}

static inline int runtime_start(struct cri_runtime *rt, const char *id, struct err *why)
{
    struct run *r = run_by_id(id);
    flow_auto_fd int layer = *r->layer ? open(r->layer, O_RDONLY | O_CLOEXEC) : -1;
    (void)rt;
    if (host_try(r->host, "start_container", why) || volume_make_dirs(r->upper, 0700, why) ||
        (*r->layer && pack_unpack(r->upper, source_of_fd(&layer), NULL, why)))
        return why->code;
    if (*r->memory_dir) {
        const char *pages = *read_text(r->memory_dir, "pages-1.img") ? "pages-1.img" : "parent/pages-1.img";
        snprintf(r->memory, sizeof(r->memory), "%.31s", read_text(r->memory_dir, pages));
    }
    r->started = true;
    r->stopped = *r->memory_dir;
    r->exited = !strcmp(r->name, "init");
    note_execution();
    return 0;
}

static inline int runtime_remove(struct cri_runtime *rt, const char *id, struct err *why)
{
    struct run *r = run_by_id(id);
    (void)rt;
    if (host_try(r->host, "remove_container", why))
        return why->code;
    r->removed = r->exited = true;
    tree_remove(r->upper);
    return 0;
}

static inline Cri__ImageStatusResponse *image_on(const struct host *h)
{
    Cri__ImageStatusResponse *status = mem_alloc(sizeof(*status));
    cri__image_status_response__init(status);
    status->image = mem_alloc(sizeof(*status->image));
    cri__image__init(status->image);
    status->image->id = mem_strdup(h->image);
    return status;
}

static inline int runtime_image(struct cri_runtime *rt, const char *image, Cri__ImageStatusResponse **out,
                                struct err *why)
{
    (void)image, (void)why;
    *out = image_on(rt == barn.kubelet->rt ? &barn : &shed);
    return 0;
}

/* ---- the kubelet's operations ---- */

/* As the kubelet learns it from the runtime. */
static inline void container_refresh(struct kubelet_container *c, const struct run *r)
{
    free(c->now.id);
    c->now.id = mem_strdup(r->id);
    c->now.state = r->exited ? POD_STATE_EXITED : POD_STATE_RUNNING;
    c->now.started_us = 1;
    c->now.finished_us = r->started ? 2 : 1;
}

WRAP(int64_t, pod_sync, struct task *task)
{
    (void)task;
    return POOL_NEVER;
}

WRAP(int, pod_image_ensure, struct kubelet_container *c, const json_t *object, const char *image,
     const char *policy, Cri__ImageStatusResponse **status)
{
    (void)object, (void)image, (void)policy;
    *status = image_on(host_of(c->pod));
    return host_try(host_of(c->pod), "pod_image_ensure", &(struct err){0});
}

/* Of the emptyDir; the caller frees it. */
static inline char *volume_dir(const struct host *h)
{
    mem_auto char *dir = mem_printf("%s/pods/%s", h->dir.path, kube_uid(world.pod));
    return volume_empty_dir(dir, json_array_get(json_at(world.pod, "spec", "volumes"), 0));
}

static inline void sandbox_refresh(struct kubelet_pod *pod)
{
    struct host *h = host_of(pod);
    free(pod->ip);
    free(pod->ips);
    pod->sandbox_id = pod->sandbox_id ?: mem_strdup(h->name);
    pod->sandbox = POD_SANDBOX_READY;
    pod->ip = mem_strdup(migrator_address(pod) ?: h->address);
    pod->ips = mem_strdup(pod->ip);
}

WRAP(bool, pod_prepare, struct kubelet_pod *pod, const json_t *object)
{
    struct host *h = host_of(pod);
    mem_auto char *data = volume_dir(h), *shm = criu_shared_memory(h->dir.path, h->name);
    struct err why;
    (void)object;
    if (host_try(h, "pod_prepare", &why) || volume_make_dirs(data, 0700, &why) ||
        volume_make_dirs(shm, 0700, &why))
        return false;
    if (h->follow && migrator_volumes_to_follow(pod))
        json_array_append_new(migrator_volumes_to_follow(pod), json_string(h->follow));
    pod->volumes_ready = !h->follow;
    if (!h->has_sandbox) {
        h->has_sandbox = true;
        snprintf(h->address, sizeof(h->address), "%s", h == &barn ? POD_ADDRESS : "10.42.2.9");
        pod->sandbox_id = mem_strdup(h->name);
        migrator_notice_sandbox(pod);
    }
    sandbox_refresh(pod);
    return true;
}

WRAP(void, pod_start_container, struct kubelet_pod *pod, const json_t *object, struct kubelet_container *c)
{
    struct run *r = &world.runs[world.run_count++];
    (void)object;
    assert_true(world.run_count < RUNS_MAX);
    *r = (struct run){.host = host_of(pod)};
    snprintf(r->id, sizeof(r->id), "run-%zu", world.run_count);
    snprintf(r->name, sizeof(r->name), "%s", c->name);
    snprintf(r->upper, sizeof(r->upper), "%s/upper/%zu", r->host->dir.path, world.run_count);
    c->now.attempt += c->now.id != NULL;
    container_refresh(c, r);
    r->exited |= migrator_start_container(c, &(struct err){0}) != 0;
    container_refresh(c, r);
}

WRAP(int, pod_end_container, struct kubelet_container *c, const json_t *object, const char *id,
     struct err *why)
{
    (void)object;
    if (!strcmp(c->name, "app") && host_try(host_of(c->pod), "pod_end_container", why))
        return why->code;
    if (host_of(c->pod)->fills_up)
        host_of(c->pod)->free_percent = 5;
    run_by_id(id)->exited = true;
    return 0;
}

WRAP(int, pod_remove_all, struct kubelet_pod *pod, const json_t *object)
{
    struct host *h = host_of(pod);
    mem_auto char *dir = kubelet_pod_dir(pod);
    (void)object;
    if (host_try(h, "pod_remove_all", &(struct err){0}))
        return ERR_IO;
    for (size_t i = 0; i < world.run_count; i++)
        if (world.runs[i].host == h)
            runtime_remove(NULL, world.runs[i].id, &(struct err){0});
    h->has_sandbox = h->network_shut = false;
    tree_remove(dir);
    return 0;
}

WRAP(void, probe_container_ended, struct kubelet_container *c)
{
    c->ready = false;
}

WRAP(void, probe_container_resumed, struct kubelet_container *c, const json_t *spec,
     struct probe_history history)
{
    (void)spec;
    c->ready = history.ready;
}

static inline int apply_network_policies(void *host, const json_t *pod, const char *addresses,
                                         struct err *why)
{
    (void)pod, (void)addresses;
    return host_try(host, "apply_network_policies", why);
}

WRAP(bool, claim_volume_used, const char *data_dir, const char *path)
{
    return host_at(data_dir) == host_at(path);
}

/* ---- processes and CRIU ---- */

static struct host *entered; /* whose sandbox was looked up last */

WRAP(int, processes_list, const json_t *pod, const char *id, json_t **pids, struct err *why)
{
    bool sandbox = strncmp(id, "run-", strlen("run-")) != 0;
    (void)pod, (void)why;
    if (sandbox)
        entered = strcmp(id, barn.name) ? &shed : &barn;
    *pids = sandbox || !run_by_id(id)->exited ? json_pack("[i]", getpid()) : json_array();
    return 0;
}

WRAP(int, processes_signal, const json_t *pod, const char *id, int number, struct err *why)
{
    struct run *r = run_by_id(id);
    (void)pod;
    if (host_try(r->host, "processes_signal", why))
        return why->code;
    r->stopped &= number != SIGCONT;
    r->killed |= number == SIGKILL;
    r->exited |= r->killed;
    note_execution();
    return 0;
}

WRAP(int, processes_freeze, const json_t *pod, const char *id, struct err *why)
{
    (void)pod;
    struct run *r = run_by_id(id);
    if (!strcmp(r->name, "app") && host_try(r->host, "processes_freeze", why))
        return why->code;
    r->frozen = true;
    return 0;
}

WRAP(int, processes_thaw, const json_t *pod, const char *id, struct err *why)
{
    (void)pod;
    if (host_try(run_by_id(id)->host, "processes_thaw", why))
        return why->code;
    run_by_id(id)->frozen = false;
    note_execution();
    return 0;
}

WRAP(bool, criu_tracks_memory, void)
{
    return world.tracks_memory;
}

WRAP(bool, criu_under_way, const char *dir)
{
    (void)dir;
    return world.criu_busy;
}

WRAP(int, criu_upper_dir, const char *data_dir, const char *id, char **out, struct err *why)
{
    (void)data_dir, (void)why;
    *out = mem_strdup(run_by_id(id)->upper);
    return 0;
}

WRAP(int, criu_pre_copy, const char *id, const char *dir, struct err *why)
{
    write_text(dir, "pages-1.img", run_by_id(id)->memory);
    return host_try(run_by_id(id)->host, "criu_pre_copy", why);
}

/* After a pre-copy it saves no pages. Only the sidecar fails, which is saved first. */
WRAP(int, criu_checkpoint, const char *id, const char *dir, const char *ahead, bool connections,
     struct err *why)
{
    struct run *r = run_by_id(id);
    (void)connections;
    if (!r->frozen || !r->host->network_shut)
        return err_set(why, ERR_INTERNAL, "the pod can still change");
    if (!strcmp(r->name, "side") &&
        host_try(r->host, ahead ? "criu_checkpoint after pre-copy" : "criu_checkpoint", why))
        return why->code;
    write_text(dir, "pages-1.img", ahead ? "" : r->memory);
    write_text(dir, "pages-2.img", "more");
    if (world.while_saving)
        world.while_saving(dir);
    return 0;
}

WRAP(int, criu_order, const char *data_dir, const char *id, const char *layer, const char *memory,
     bool connections, struct err *why)
{
    struct run *r = run_by_id(id);
    (void)data_dir, (void)connections, (void)why;
    snprintf(r->layer, sizeof(r->layer), "%s", layer);
    snprintf(r->memory_dir, sizeof(r->memory_dir), "%s", memory ?: "");
    return 0;
}

WRAP(int, criu_verify, const char *data_dir, const char *id, const json_t *pids, struct err *why)
{
    (void)id, (void)pids;
    return host_try(host_at(data_dir), "criu_verify", why);
}

/* ---- the sandbox's network ---- */

WRAP(int, setns, int fd, int type)
{
    (void)fd, (void)type;
    return 0;
}

WRAP(char *, subprocess_find, const char *name)
{
    return mem_strdup(name);
}

/* Understands what nft and ip are asked to do in a sandbox. */
WRAP(int, subprocess_run, const struct subprocess_call *call, struct buf *out, struct err *why)
{
    char commands[256] = "";
    (void)out;
    if (host_try(entered, call->argv[0], why))
        return why->code;
    if (!strcmp(call->argv[0], "nft")) {
        entered->network_shut = strstr(call->argv[1], "drop") != NULL;
    } else if (pread(call->input_fd, commands, sizeof(commands) - 1, 0) > 0) {
        *entered->address = '\0';
        sscanf(commands, "address flush dev eth0 address add %31[0-9.]", entered->address);
    }
    return 0;
}

WRAP(int, sandbox_net_connections, const json_t *pod, const char *id)
{
    (void)pod;
    return strcmp(id, barn.name) ? shed.connections : barn.connections;
}

WRAP(int, sandbox_net_greet, const json_t *pod, const char *id, const char *address, struct err *why)
{
    (void)pod, (void)id, (void)address, (void)why;
    return 0;
}

WRAP(int, sandbox_net_announce, const char *interface, const char *address, struct err *why)
{
    (void)interface, (void)address, (void)why;
    return 0;
}

/* ---- disks ---- */

WRAP(bool, mounts_tmpfs, const char *path, unsigned long flags, const char *options)
{
    (void)flags, (void)options;
    return !host_try(host_at(path), "mounts_tmpfs", &(struct err){0});
}

/* What was in a tmpfs is gone with it. */
WRAP(int, umount2, const char *path, int flags)
{
    (void)flags;
    tree_remove(path);
    return 0;
}

WRAP(int, statvfs, const char *path, struct statvfs *out)
{
    const struct host *h = host_at(path);
    if (!h)
        return __real_statvfs(path, out);
    *out = (struct statvfs){.f_frsize = 1 << 30, .f_blocks = 100};
    out->f_bavail = out->f_bfree = h->free_percent;
    return 0;
}

/* Nothing of the two nodes has to reach a disk. */
static inline int sync_if_elsewhere(int fd, int (*real)(int fd))
{
    char path[256] = "";
    mem_auto char *link = mem_printf("/proc/self/fd/%d", fd);
    const struct host *h = readlink(link, path, sizeof(path) - 1) > 0 ? host_at(path) : NULL;
    if (!h)
        return real(fd);
    buf_printf(&world.synced, "[%s%s]", h->name, path + strlen(h->dir.path));
    errno = EIO;
    return host_try(h, "fsync", &(struct err){0}) ? -1 : 0;
}

WRAP(int, fsync, int fd)
{
    return sync_if_elsewhere(fd, __real_fsync);
}

WRAP(int, syncfs, int fd)
{
    return sync_if_elsewhere(fd, __real_syncfs);
}

/* ---- between the nodes ---- */

WRAP(bool, merge_gate_is_open, struct client *client, enum gate_need need, const char *scope)
{
    (void)client, (void)scope;
    return !world.merging || need != world.closed_gate;
}

WRAP(int, peer_rpc_linger, struct sink answer, int ms, struct err *why)
{
    (void)ms;
    return __real_peer_rpc_linger(answer, 0, why);
}

/* A node responds about its state at once if the other claims to know an impossible one. */
static inline int dial_host(void *arg, const char *node, const char *service, const json_t *question, int *fd,
                            struct err *why)
{
    struct host *from = arg, *to = strcmp(node, barn.name) ? &shed : &barn;
    json_auto_t *copy = json_deep_copy(question);
    if (from->unreachable || to->unreachable)
        return err_set(why, ERR_UNAVAILABLE, "node %s cannot be reached", node);
    if (!strcmp(service, MOVE_SERVICE_STATE))
        json_set_int(copy, "attempt", -1);
    return peer_rpc_answer(to->rpc, service, copy, fd, why);
}

/* ---- the nodes ---- */

/* Starts katena on what is in the node's directory. */
static inline int host_start(struct host *h)
{
    static const struct cri_ops ops = {
        .start_container = runtime_start, .remove_container = runtime_remove, .image_status = runtime_image};
    static const char *const authenticated[] = {"system:authenticated"};
    struct kubelet *k = h->kubelet = mem_alloc(sizeof(*k));
    *k = (struct kubelet){.client = api_local_client(api.server, "system:admin", api_masters, 2),
                          .rt = mem_dup(&(struct cri_runtime){&ops}, sizeof(struct cri_runtime)),
                          .pool = task_pool_new("kubelet"),
                          .migrator = migration_migrator(),
                          .data_dir = h->dir.path,
                          .node_name = mem_strdup(h->name),
                          .pod_cidr = mem_strdup(h->cidr),
                          .guard = {apply_network_policies, h},
                          .lock = PTHREAD_MUTEX_INITIALIZER,
                          .synced = true};
    k->events = event_recorder_new(k->client, "kubelet", h->name);
    h->rpc = peer_rpc_new(h->name, dial_host, h);
    const struct kubelet_options options = {
        .move_client = api_local_client(api.server, MOVE_USER, authenticated, 1), .neighbours = h->rpc};
    return k->migrator->start(k, &options, &err);
}

/* Ends katena without any step of the migration. The containers stay. */
static inline void host_kill(struct host *h)
{
    struct kubelet *k = h->kubelet;
    struct client *move_client = k->moves->client;
    pool_stop(k->pool);
    k->migrator->stop(k->moves);
    for (struct kubelet_pod *pod; (pod = k->pods);) {
        k->pods = pod->next;
        pod_release(&pod->task);
    }
    pool_free(k->pool);
    event_recorder_free(k->events);
    peer_rpc_free(h->rpc);
    api_local_client_free(move_client);
    api_local_client_free(k->client);
    free(k->rt);
    free(k->node_name);
    free(k->pod_cidr);
    free(k);
}

static inline void host_restart(struct host *h)
{
    host_kill(h);
    assert_int_equal(host_start(h), 0);
}

/* NULL: the kubelet has none. */
static inline struct kubelet_pod *pod_on(const struct host *h)
{
    kubelet_lock(h->kubelet);
    struct kubelet_pod *pod = kubelet_pod_find(h->kubelet, kube_uid(world.pod));
    kubelet_unlock(h->kubelet);
    return pod;
}

static inline void start_containers(struct kubelet_pod *pod)
{
    if (!__wrap_pod_prepare(pod, world.pod) || !pod->volumes_ready)
        return;
    for (size_t i = 0; i < pod->container_count; i++)
        if (!pod->containers[i]->now.id || migrator_start_owed(pod->containers[i]))
            __wrap_pod_start_container(pod, world.pod, pod->containers[i]);
}

/* Calls the migrator as pod_sync does. */
static inline void pod_take_turn(struct kubelet_pod *pod, bool deleted)
{
    struct host *h = host_of(pod);
    int64_t due_us = INT64_MAX;
    migrator_unwatched(pod);
    pod_containers_add(pod, world.pod);
    if (h->has_sandbox)
        sandbox_refresh(pod);
    for (size_t i = 0; i < pod->container_count; i++)
        if (run_on(h, pod->containers[i]->name))
            container_refresh(pod->containers[i], run_on(h, pod->containers[i]->name));
    enum move_verdict verdict = migrator_advance(pod, world.pod, deleted, &due_us);
    if (verdict == MOVE_RUN && deleted)
        __wrap_pod_remove_all(pod, world.pod);
    else if (verdict == MOVE_RUN)
        start_containers(pod);
    if (verdict == MOVE_RUN)
        migrator_notice(pod, world.pod, &due_us);
    if (verdict == MOVE_FORGET) {
        pool_cancel(h->kubelet->pool, &pod->task);
        kubelet_pod_unlink(h->kubelet, pod);
        pod_release(&pod->task);
    }
}

/* One sync of the pod, if the kubelet knows it, finds it in the runtime, or sees it bound to the node. */
static inline void host_sync(struct host *h)
{
    json_t *stored = admin_get(&api, "pods", "web");
    if (stored) {
        json_decref(world.pod);
        world.pod = stored;
    }
    bool bound = !strcmp(json_str(world.pod, "spec", "nodeName"), h->name);
    if (!pod_on(h) && (bound || h->has_sandbox)) {
        kubelet_lock(h->kubelet);
        kubelet_pod_add(h->kubelet, kube_uid(world.pod), "default", "web");
        kubelet_unlock(h->kubelet);
    }
    if (pod_on(h))
        pod_take_turn(pod_on(h), !stored || kube_deleting(stored));
    assert_false(world.ran_twice);
}

static inline enum move_state host_state(const struct host *h)
{
    json_auto_t *record = move_record_get(h->kubelet->moves, kube_uid(world.pod));
    return move_side_of(record).state;
}

static inline void host_open(struct host *h, const char *name, const char *cidr)
{
    *h = (struct host){.name = name, .cidr = cidr, .image = "sha256:1", .free_percent = 50};
    scratch_make_in_memory(&h->dir);
    assert_int_equal(host_start(h), 0);
}

/* ---- the cluster, which all cases of a program share ---- */

static inline int migration_open_cluster(void **state)
{
    (void)state;
    log_set_level(LOG_LEVEL_ERROR);
    admin_open(&api);
    admin_create(&api, "serviceaccounts",
                 "{'metadata':{'name':'default'},'automountServiceAccountToken':false}");
    for (int i = 0; i < 2; i++)
        admin_create(&api, "nodes",
                     "{'metadata':{'name':'%s','annotations':{'" NETWORK_LINK
                     "':'02:00:00:00:00:01'}},'status':"
                     "{'capacity':{'pods':'9'},'conditions':[{'type':'Ready','status':'True'}],"
                     "'declaredFeatures':['" MOVE_FEATURE "','" MOVE_FEATURE_MEMORY "']}}",
                     i ? "shed" : "barn");
    return 0;
}

static inline int migration_close_cluster(void **state)
{
    (void)state;
    api_fixture_close(&api);
    return 0;
}

/* The containers have state in their memory and in their layers, and the emptyDir has a file. */
static inline int migration_set_up(void **state)
{
    (void)state;
    admin_create(
        &api, "pods",
        "{'metadata':{'name':'web'},'spec':{'nodeName':'barn','volumes':[{'name':'data','emptyDir':{}}],"
        "'initContainers':[{'name':'init','image':'i'},{'name':'side','image':'i','restartPolicy':"
        "'Always'}],'containers':[{'name':'app','image':'i'}]}}");
    admin_patch(&api, "pods/status", "web", "{'status':{'phase':'Running','podIP':'" POD_ADDRESS "'}}");
    host_open(&barn, "barn", "10.42.1.0/24");
    host_open(&shed, "shed", "10.42.2.0/24");
    host_sync(&barn);
    for (size_t i = 1; i < world.run_count; i++) {
        snprintf(world.runs[i].memory, sizeof(world.runs[i].memory), "memory of %s", i == 1 ? "side" : "app");
        write_text(world.runs[i].upper, "file", world.runs[i].name);
    }
    mem_auto char *data = volume_dir(&barn);
    write_text(data, "file", "data");
    return 0;
}

static inline int migration_tear_down(void **state)
{
    (void)state;
    host_kill(&barn);
    host_kill(&shed);
    scratch_remove(&barn.dir);
    scratch_remove(&shed.dir);
    admin_delete_all(&api, "pods", "");
    admin_delete_all(&api, "moves", "");
    json_decref(world.pod);
    buf_free(&world.synced);
    world = (struct world){0};
    return 0;
}

#endif
