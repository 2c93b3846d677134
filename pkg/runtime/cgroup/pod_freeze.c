/* See pod_freeze.h. A cgroup is recorded in an in-memory file before it is frozen. */
#include "cgroup/pod_freeze.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "cgroup/exec_lock.h"
#include "cgroup/pod_cgroup.h"
#include "codec/json.h"

#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#define LOOKS 1000
#define LOOK_US 5000
#define COMMAND_START_US INT64_C(5000000)

static const struct freezer {
    const char *mount, *control, *freeze, *thaw, *state, *frozen;
} freezers[] = {
    {"/sys/fs/cgroup/freezer", "freezer.state", "FROZEN", "THAWED", "freezer.state", "FROZEN"},
    {"/sys/fs/cgroup", "cgroup.freeze", "1", "0", "cgroup.events", "frozen 1"},
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *holders; /* under lock: by cgroup, its container's "id" and their "count"; NULL: nobody any */
static int exec_lock;   /* open while there are holders */

const char *pod_freezer_mount(void)
{
    return freezers[pod_cgroup_v2()].mount;
}

bool pod_freezer_set(const char *cgroup, bool frozen)
{
    const struct freezer *f = &freezers[pod_cgroup_v2()];
    const char *word = frozen ? f->freeze : f->thaw;
    mem_auto char *path = mem_printf("%s%s/%s", f->mount, cgroup, f->control);
    int fd = open(path, O_WRONLY | O_CLOEXEC);
    bool written = fd >= 0 && write(fd, word, strlen(word)) > 0;
    if (fd >= 0)
        close(fd);
    return written;
}

/* Version 1 wants to be told again when a process was not to be caught. */
int pod_freezer_halt(const char *cgroup, struct err *err)
{
    const struct freezer *f = &freezers[pod_cgroup_v2()];
    mem_auto char *path = mem_printf("%s%s/%s", f->mount, cgroup, f->state);
    for (int looks = 0; looks < LOOKS; looks++, usleep(LOOK_US)) {
        buf_auto struct buf state = BUF_INIT;
        if (!pod_freezer_set(cgroup, true) || file_read(&state, path, err))
            return err_set_errno(err, "cannot freeze the cgroup %s", cgroup);
        if (strstr(buf_str(&state), f->frozen))
            return 0;
    }
    return err_set(err, ERR_TIMEOUT, "the processes of the cgroup %s did not freeze in time", cgroup);
}

static void add_cgroups(json_t *cgroups, json_t *ids, const json_t *pod, const char *statuses)
{
    size_t i;
    const json_t *status;
    json_array_foreach(json_at(pod, "status", statuses), i, status)
    {
        const char *slash = strrchr(json_str_or_empty(status, "containerID"), '/');
        const char *id = slash ? slash + 1 : "";
        if (json_at(status, "state", "running") && *id && !id[strspn(id, "0123456789abcdef")]) {
            mem_auto char *cgroup = pod_cgroup_of_container(pod, id);
            json_array_append_new(cgroups, json_string(cgroup));
            json_array_append_new(ids, json_string(id));
        }
    }
}

/* Adds a holder to the cgroups of the containers with these IDs. With ids NULL, it removes one. */
static int count_holders(const char *data_dir, const json_t *cgroups, const json_t *ids, struct err *err)
{
    mem_auto char *note = file_run_dir(data_dir, "frozen");
    buf_auto struct buf text = BUF_INIT;
    int rc = 0;
    pthread_mutex_lock(&lock);
    if (!holders) {
        holders = json_object();
        exec_lock = exec_lock_open(data_dir);
    }
    for (size_t i = 0; i < json_array_size(cgroups); i++) {
        const char *cgroup = json_or_empty_(json_array_get(cgroups, i));
        json_t *entry = json_object_ensure(holders, cgroup);
        int64_t count = json_int_or(0, entry, "count") + (ids ? 1 : -1);
        json_set_int(entry, "count", count);
        if (ids)
            json_object_set(entry, "id", json_array_get(ids, i));
        if (!count) {
            pod_freezer_set(cgroup, false);
            exec_lock_release(exec_lock, json_str_or_empty(entry, "id"));
            json_object_del(holders, cgroup);
        }
    }
    if (json_object_size(holders)) {
        json_dump_buf(&text, holders);
        rc = file_replace(note, text.data, text.len, err);
    } else {
        unlink(note);
        if (exec_lock >= 0)
            close(exec_lock);
        json_decref(holders);
        holders = NULL;
    }
    pthread_mutex_unlock(&lock);
    return rc;
}

int pod_freeze(const char *data_dir, const json_t *pods, json_t **held, struct err *err)
{
    json_auto_t *ids = json_array();
    json_t *cgroups = json_array(), *each;
    size_t i;
    json_array_foreach(pods, i, each)
    {
        add_cgroups(cgroups, ids, each, "initContainerStatuses");
        add_cgroups(cgroups, ids, each, "containerStatuses");
        add_cgroups(cgroups, ids, each, "ephemeralContainerStatuses");
    }
    int rc = count_holders(data_dir, cgroups, ids, err);
    int64_t until_us = clock_mono_us() + COMMAND_START_US;
    for (i = 0; !rc && i < json_array_size(ids); i++)
        exec_lock_acquire(exec_lock, json_or_empty_(json_array_get(ids, i)), until_us);
    for (i = 0; !rc && i < json_array_size(cgroups); i++)
        rc = pod_freezer_halt(json_or_empty_(json_array_get(cgroups, i)), err);
    if (rc)
        pod_thaw(data_dir, cgroups);
    *held = rc ? NULL : cgroups;
    return rc;
}

void pod_thaw(const char *data_dir, json_t *held)
{
    if (held)
        count_holders(data_dir, held, NULL, NULL);
    json_decref(held);
}

bool pod_freeze_holds(const char *container_id)
{
    const char *cgroup;
    json_t *entry;
    bool holds = false;
    pthread_mutex_lock(&lock);
    json_object_foreach(holders, cgroup, entry) holds |=
        !strcmp(json_str_or_empty(entry, "id"), container_id);
    pthread_mutex_unlock(&lock);
    return holds;
}

void pod_thaw_left(const char *data_dir)
{
    mem_auto char *note = file_run_dir(data_dir, "frozen");
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, note, NULL))
        return;
    json_auto_t *left = json_parse(buf_str(&text), text.len, NULL);
    const char *cgroup;
    json_t *entry;
    json_object_foreach(left, cgroup, entry) pod_freezer_set(cgroup, false);
    unlink(note);
}
