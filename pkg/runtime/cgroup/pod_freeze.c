/* See pod_freeze.h. A cgroup is recorded in an in-memory file before it is frozen. */
#include "cgroup/pod_freeze.h"

#include "base/file.h"
#include "base/mem.h"
#include "cgroup/pod_cgroup.h"
#include "codec/json.h"

#include <fcntl.h>
#include <pthread.h>
#include <string.h>
#include <unistd.h>

#define LOOKS 1000
#define LOOK_US 5000

static const struct freezer {
    const char *mount, *control, *freeze, *thaw, *state, *frozen;
} freezers[] = {
    {"/sys/fs/cgroup/freezer", "freezer.state", "FROZEN", "THAWED", "freezer.state", "FROZEN"},
    {"/sys/fs/cgroup", "cgroup.freeze", "1", "0", "cgroup.events", "frozen 1"},
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *holders; /* under lock: how many hold each cgroup; NULL: nobody any */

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

static void add_cgroups(json_t *cgroups, const json_t *pod, const char *statuses)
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
        }
    }
}

static int count_holders(const char *data_dir, const json_t *cgroups, int more, struct err *err)
{
    mem_auto char *note = file_run_dir(data_dir, "frozen");
    buf_auto struct buf text = BUF_INIT;
    int rc = 0;
    pthread_mutex_lock(&lock);
    holders = holders ?: json_object();
    for (size_t i = 0; i < json_array_size(cgroups); i++) {
        const char *cgroup = json_or_empty_(json_array_get(cgroups, i));
        int64_t count = json_int_or(0, holders, cgroup) + more;
        json_set_int(holders, cgroup, count);
        if (!count) {
            pod_freezer_set(cgroup, false);
            json_object_del(holders, cgroup);
        }
    }
    if (json_object_size(holders)) {
        json_dump_buf(&text, holders);
        rc = file_replace(note, text.data, text.len, err);
    } else {
        unlink(note);
        json_decref(holders);
        holders = NULL;
    }
    pthread_mutex_unlock(&lock);
    return rc;
}

int pod_freeze(const char *data_dir, const json_t *pods, json_t **held, struct err *err)
{
    json_t *cgroups = json_array(), *each;
    size_t i;
    json_array_foreach(pods, i, each)
    {
        add_cgroups(cgroups, each, "initContainerStatuses");
        add_cgroups(cgroups, each, "containerStatuses");
        add_cgroups(cgroups, each, "ephemeralContainerStatuses");
    }
    int rc = count_holders(data_dir, cgroups, 1, err);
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
        count_holders(data_dir, held, -1, NULL);
    json_decref(held);
}

void pod_thaw_left(const char *data_dir)
{
    mem_auto char *note = file_run_dir(data_dir, "frozen");
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, note, NULL))
        return;
    json_auto_t *left = json_parse(buf_str(&text), text.len, NULL);
    const char *cgroup;
    json_t *count;
    json_object_foreach(left, cgroup, count) pod_freezer_set(cgroup, false);
    unlink(note);
}
