/* See fence_watchdog.h. */
#include "kubelet/partition/fence_watchdog.h"

#include "base/child.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "cgroup/pod_freeze.h"
#include "cgroup/processes.h"
#include "codec/json.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

int64_t fence_clock_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_BOOTTIME, &now);
    return now.tv_sec * INT64_C(1000000) + now.tv_nsec / 1000;
}

/* ---- the file ---- */

static char *directory_of(const char *data_dir)
{
    return file_run_dir(data_dir, "fencing");
}

static char *file_of(const char *data_dir)
{
    mem_auto char *directory = directory_of(data_dir);
    return mem_printf("%s/pods.json", directory);
}

json_t *fence_file_read(const char *data_dir, struct fence_contact *contact)
{
    mem_auto char *path = file_of(data_dir);
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *file = file_read(&text, path, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL);
    *contact = (struct fence_contact){.last_us = json_int_or(0, file, "contact"),
                                      .polled_us = json_int_or(0, file, "polled")};
    return json_incref(json_object_get(file, "pods")) ?: json_object();
}

int fence_file_write(const char *data_dir, const struct fence_contact *contact, json_t *pods, struct err *err)
{
    mem_auto char *directory = directory_of(data_dir), *path = file_of(data_dir);
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *file = json_pack("{sI sI sO}", "contact", (json_int_t)contact->last_us, "polled",
                                  (json_int_t)contact->polled_us, "pods", pods);
    json_dump_buf(&text, file);
    if (mkdir(directory, 0700) && errno != EEXIST)
        return err_set_errno(err, "create %s", directory);
    return file_replace(path, text.data, text.len, err);
}

void fence_file_remove(const char *data_dir)
{
    mem_auto char *directory = directory_of(data_dir), *path = file_of(data_dir);
    unlink(path);
    rmdir(directory);
}

static char *mark_of(const char *data_dir, const char *uid)
{
    return mem_printf("%s/pods/%s/fenced", data_dir, uid);
}

bool fence_marked(const char *data_dir, const char *uid)
{
    mem_auto char *path = mark_of(data_dir, uid);
    return access(path, F_OK) == 0;
}

void fence_unmark(const char *data_dir, const char *uid)
{
    mem_auto char *path = mark_of(data_dir, uid);
    unlink(path);
}

/* ---- starting it ---- */

int fence_watchdog_ensure(const char *data_dir, pid_t *child, struct err *err)
{
    const char *argv[] = {"katena", FENCE_WATCHDOG_COMMAND, data_dir, NULL};
    mem_auto char *directory = directory_of(data_dir);
    if (*child && waitpid(*child, NULL, WNOHANG))
        *child = 0;
    int lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (lock < 0)
        return err_set_errno(err, "open %s", directory);
    int error = flock(lock, LOCK_EX | LOCK_NB) ? 0 : child_start_detached(child, argv, lock, -1);
    close(lock);
    return error ? err_set(err, ERR_UNAVAILABLE, "start the fencing watchdog: %s", strerror(error)) : 0;
}

/* ---- the process ---- */

/* Returns whether there were processes. Frozen ones, as in the middle of a volume's copy, get the signal only
 * when they are thawed. */
static bool signal_pod(const json_t *pod, int signal)
{
    bool any = false;
    size_t i;
    json_t *cgroup;
    json_array_foreach(json_object_get(pod, "cgroups"), i, cgroup)
    {
        if (!processes_signal_cgroup(json_or_empty_(cgroup), signal))
            continue;
        pod_freezer_set(json_or_empty_(cgroup), false);
        any = true;
    }
    return any;
}

static void mark(const char *data_dir, const char *uid, const json_t *pod)
{
    mem_auto char *path = mark_of(data_dir, uid);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return;
    close(fd);
    log_warn("fencing", "the watchdog stops pod %s: this node has no contact with the majority",
             json_str_or_empty(pod, "name"));
}

/* A mark can hang on the disk, and the log on its reader; the watchdog has further signals to send. */
static void mark_in_child(const char *data_dir, const char *uid, const json_t *pod)
{
    if (fork() != 0)
        return;
    close(STDIN_FILENO);
    mark(data_dir, uid, pod);
    _exit(0);
}

/* terminated: the pods that have had SIGTERM, as members. */
static void check_pods(const char *data_dir, const struct fence_contact *contact, json_t *pods,
                       json_t *terminated)
{
    const char *uid;
    json_t *pod;
    json_object_foreach(pods, uid, pod)
    {
        int signal = fence_watchdog_signal(contact, json_int_or(0, pod, "toleration"),
                                           json_int_or(0, pod, "grace"), fence_clock_us());
        bool first = !json_object_get(terminated, uid);
        if (!signal) {
            json_object_del(terminated, uid);
        } else if ((first || signal == SIGKILL) && signal_pod(pod, signal) && first) {
            json_object_set_new(terminated, uid, json_true());
            mark_in_child(data_dir, uid, pod);
        }
    }
}

/* The kubelet makes the directory anew for its next pods, with another watchdog. */
static bool is_dismissed(void)
{
    struct stat lock;
    return fstat(STDIN_FILENO, &lock) || !lock.st_nlink;
}

void fence_watchdog_run(const char *data_dir)
{
    json_auto_t *terminated = json_object();
    sigaction(SIGCHLD, &(struct sigaction){.sa_handler = SIG_IGN}, NULL);
    while (!is_dismissed()) {
        struct fence_contact contact;
        json_auto_t *pods = fence_file_read(data_dir, &contact);
        check_pods(data_dir, &contact, pods, terminated);
        usleep(FENCE_POLL_US / 2);
    }
}
