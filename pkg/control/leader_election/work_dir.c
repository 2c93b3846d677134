/*
 * Work directories: delivers each Work to its pod on this node as a directory, and reports what the pod
 * writes there.
 */
#include "leader_election/component_internal.h"

#include "client/merge_gate.h"
#include "leader_election/folder.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/inotify.h>
#include <unistd.h>

#define ATTEMPT_FILE ".attempt"
#define TEXT_MAX 4096
#define STORE_PAUSE_US SECOND_US     /* each is a block on all nodes */
#define DEBOUNCE_US (SECOND_US / 20) /* after a pass that a pod has caused */

struct work_pass {
    struct components *c;
    const json_t *nodes;
    json_t *attempts; /* in the pass before */
    struct plan_time time;
    struct err err;
};

static int put(int dir, const char *name, const char *text, size_t len, struct err *err)
{
    flow_auto_fd int fd = folder_create(dir, name, text, len);
    return fd < 0 ? err_set_errno(err, "write %s", name) : 0;
}

/* The directory appears atomically. */
static int deliver(struct work_pass *e, int all, const json_t *work, const char *attempt)
{
    const json_t *data = json_at(work, "spec", "data");
    buf_auto struct buf text = BUF_INIT;
    if (json_is_string(data))
        buf_append(&text, json_string_value(data), json_string_length(data));
    else if (data && !json_is_null(data))
        json_dump_buf(&text, data);
    folder_remove(all, kube_name(work));
    folder_remove(all, FOLDER_ASIDE);
    flow_auto_fd int dir = folder_make(all, FOLDER_ASIDE);
    if (dir < 0)
        return err_set_errno(&e->err, "create its directory in " COMPONENT_PATH "/work");
    int rc = checkpoints_restore(e->c, work, dir, e->nodes, &e->err);
    if (!rc)
        rc = put(dir, "data", buf_str(&text), text.len, &e->err)
                 ?: put(dir, ATTEMPT_FILE, attempt, strlen(attempt), &e->err);
    if (!rc && renameat(all, FOLDER_ASIDE, all, kube_name(work)) != 0)
        rc = err_set_errno(&e->err, "rename its directory");
    return rc;
}

/* Falls back to polling if the host has no inotify watch left. */
static void watch(struct work_pass *e, int dir)
{
    mem_auto char *path = mem_printf("/proc/self/fd/%d", dir);
    int *fd = &e->c->work_fd;
    if (*fd < 0)
        *fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    reconciler_set_fd(e->c->work_handler, *fd);
    if (inotify_add_watch(*fd, path, IN_MOVED_TO | IN_CLOSE_WRITE) < 0)
        plan_due(&e->time, e->time.now_us + COMPONENT_RETRY_US);
}

/* What a file says, as a text for the status, which the caller frees; NULL: it is not there. */
static char *read_text(int dir, const char *name)
{
    buf_auto struct buf text = BUF_INIT;
    if (!folder_read(dir, name, &text, TEXT_MAX))
        return NULL;
    char *words = mem_strndup(buf_str(&text), text.len - (text.len && text.data[text.len - 1] == '\n'));
    json_auto_t *valid = json_string(words);
    for (char *p = words; !valid && *p; p++)
        *p = (char)(*p & 0x80 ? '?' : *p);
    return words;
}

static int collect(struct work_pass *e, int dir, const json_t *work, json_t *memory, json_t *status)
{
    mem_auto char *result = read_text(dir, "finished"), *failure = read_text(dir, "failed");
    int64_t pause_end_us = json_int_or(0, memory, "stored") + STORE_PAUSE_US;
    json_set_str(status, "phase", "Running");
    if (result) {
        work_finish(status, result, clock_wall_us());
        return 0;
    }
    if (!failure && e->time.now_us < pause_end_us) {
        plan_due(&e->time, pause_end_us);
        return 0;
    }
    json_object_del(status, "message");
    int rc = checkpoints_store(e->c, work, dir, json_object_ensure(memory, "files"), status, &e->err);
    if (!rc)
        rc = checkpoints_copy(e->c, work, e->nodes, status, &e->err);
    if (!kube_equal(json_at(status, "checkpoints"), json_at(work, "status", "checkpoints")))
        json_set_int(memory, "stored", clock_mono_us());
    if (failure)
        work_give_back(status, work, *failure ? failure : "has failed", clock_wall_us());
    return failure ? 0 : rc;
}

static void report(struct work_pass *e, json_t *work, json_t *status)
{
    const json_t *checkpoints = json_at(status, "checkpoints");
    bool stored = !kube_equal(checkpoints, json_at(work, "status", "checkpoints"));
    if (components_write_status(e->c, &component_works, work, status, &e->err)) {
        plan_due(&e->time, e->time.now_us + COMPONENT_RETRY_US);
        return;
    }
    if (stored && !checkpoints)
        components_record_event(e->c, work, true, "CheckpointsLost",
                                "no node has the checkpoints any more: the Work starts from the beginning");
    else if (stored)
        components_record_event(
            e->c, work, false, "Checkpointed",
            json_str_or_empty(json_array_get(checkpoints, json_array_size(checkpoints) - 1), "type"));
    if (plan_says("Finished", status, "phase"))
        components_record_event(e->c, work, false, "Finished", json_str_or_empty(status, "component"));
    else if (!work_is_held(status))
        components_record_event(e->c, work, true, "Failed", json_str_or_empty(status, "message"));
}

static void sync_work(struct work_pass *e, int all, json_t *work)
{
    mem_auto char *attempt =
        mem_printf("%s %lld\n", kube_uid(work), (long long)json_int_or(0, work, "status", "attempts"));
    json_auto_t *status = json_deep_copy(json_at(work, "status"));
    json_t *memory = json_object_ensure(e->attempts, attempt);
    json_object_set(e->c->attempts, attempt, memory);
    flow_auto_fd int found = folder_open(all, kube_name(work));
    int rc = folder_says(found, ATTEMPT_FILE, attempt) ? 0 : deliver(e, all, work, attempt);
    if (!rc) {
        flow_auto_fd int dir = folder_open(all, kube_name(work));
        watch(e, dir);
        rc = collect(e, dir, work, memory, status);
    }
    if (rc == ERR_GONE) {
        json_object_del(status, "checkpoints");
        json_object_del(status, "copies");
    } else if (rc) {
        /* The first message stays: a new one in each pass would cause an endless loop of writes. */
        const char *said = json_bool_at(memory, "stuck") ? json_str(work, "status", "message") : NULL;
        json_set_str(status, "message", said ?: e->err.message);
        plan_due(&e->time, e->time.now_us + COMPONENT_RETRY_US);
    }
    json_object_set_new(memory, "stuck", json_boolean(rc));
    if (!*reconciler_stopping(e->c->work_handler))
        report(e, work, status);
}

static void serve_pod(struct work_pass *e, const json_t *pod, const json_t *works)
{
    mem_auto char *path = folder_path(e->c->o.data_dir, pod);
    flow_auto_fd int volume = path ? folder_open(AT_FDCWD, path) : -1;
    if (volume < 0)
        return;
    json_auto_t *own = json_object();
    const char *name;
    json_t *item;
    size_t i;
    json_array_foreach(works, i, item)
    {
        if (work_is_held(json_at(item, "status")) &&
            plan_says(kube_uid(pod), item, "status", "componentUID") &&
            !strcmp(kube_namespace(item), kube_namespace(pod)))
            json_object_set(own, kube_name(item), item);
    }
    flow_auto_fd int all = json_object_size(own) ? folder_make(volume, "work") : folder_open(volume, "work");
    json_auto_t *names = folder_names(all);
    json_array_foreach(names, i, item)
    {
        if (*json_string_value(item) != '.' && !json_at(own, json_string_value(item)))
            folder_remove(all, json_string_value(item));
    }
    json_object_foreach(own, name, item) sync_work(e, all, item);
}

int64_t work_dir_pass(void *arg)
{
    struct components *c = arg;
    char changes[4096];
    if (c->work_fd >= 0 && read(c->work_fd, changes, sizeof(changes)) > 0)
        usleep(DEBOUNCE_US);
    mem_auto char *here = mem_printf("spec.nodeName=%s", c->o.node_name);
    json_auto_t *pods = NULL, *works = NULL, *nodes = c->o.nodes(c->o.arg);
    struct work_pass e = {c, nodes, c->attempts, .time = {clock_mono_us(), WORKER_NEVER}};
    if (components_open_works(c, &works, &e.err) ||
        client_list(c->o.client, &kube_pods, NULL, NULL, here, &pods, &e.err))
        return COMPONENT_RETRY_US;
    checkpoints_sweep(c);
    c->attempts = json_object();
    for (size_t i = 0; i < json_array_size(pods) && !*reconciler_stopping(c->work_handler); i++)
        serve_pod(&e, json_array_get(pods, i), works);
    json_decref(e.attempts);
    return plan_time_left(&e.time, clock_mono_us());
}
