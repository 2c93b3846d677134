/*
 * The containerd supervisor. A thread waits on a pidfd of containerd (a child, or one that an earlier katena
 * process started) and restarts it when it exits. Pods are not affected: their shims are separate processes,
 * to which the new containerd connects. The same thread syncs new image layers (containerd_layers.c).
 */
#include "cri/containerd_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/log_file.h"
#include "base/mem.h"
#include "base/no_proxy.h"
#include "base/thread.h"
#include "cri/pause_image.h"
#include "cri/registry_hosts.h"
#include "cri/runtime.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define START_TIMEOUT_MS 120000 /* a small board that boots can need more than 30 s */
#define START_LOOK_MS 10        /* after a boot all pods wait for it */
#define END_GRACE_MS 10000
#define RESPAWN_PAUSE_MS 1000
#define RECORD_DELAY_MS 10000 /* so that an image is synced once, and not for each of its layers */

struct containerd {
    struct containerd__paths paths;
    pid_t pid; /* of the supervisor thread once that runs */
    int stop_fd;
    int layers_fd;       /* of containerd__watch_layers */
    bool records_layers; /* false: their repair has failed */
    pthread_t thread;
};

static int open_pidfd(pid_t pid)
{
    return (int)syscall(SYS_pidfd_open, pid, 0);
}

static void sleep_ms(int ms)
{
    poll(NULL, 0, ms);
}

static bool has_own_config(const struct containerd__paths *paths, pid_t pid)
{
    char proc[64];
    snprintf(proc, sizeof(proc), "/proc/%d/cmdline", (int)pid);
    char *command mem_auto = containerd__read_file(proc);
    /* containerd\0--config\0<path>: the path is the third of the words. */
    if (!command || !*command)
        return false;
    const char *flag = command + strlen(command) + 1;
    return strcmp(flag, "--config") == 0 && strcmp(flag + 9, paths->config) == 0;
}

static pid_t recorded_pid(const struct containerd__paths *paths)
{
    char *text mem_auto = containerd__read_file(paths->pid);
    pid_t pid = text ? (pid_t)strtol(text, NULL, 10) : 0;
    return has_own_config(paths, pid) ? pid : 0;
}

static int record_pid(const struct containerd__paths *paths, pid_t pid, struct err *err)
{
    char text[32];
    snprintf(text, sizeof(text), "%d\n", (int)pid);
    return containerd__write_file(paths->pid, text, 0644, err);
}

pid_t containerd__running_pid(const struct containerd__paths *paths)
{
    pid_t pid = containerd__listener(paths->socket);
    return has_own_config(paths, pid) ? pid : recorded_pid(paths);
}

/* Our environment, and a GOGC that trades CPU time for memory (docs/results/node.md) unless that has one. The
 * caller frees only the array. */
static char **child_environment(void)
{
    static char smaller_heap[] = "GOGC=50";
    size_t count = 0;
    while (environ[count])
        count++;
    mem_auto char **env = mem_calloc(count + 2, sizeof(*env));
    memcpy(env, environ, count * sizeof(*env));
    env[count] = getenv("GOGC") ? NULL : smaller_heap;
    return no_proxy_environment(env);
}

/* The part of the start that runs in the child: nothing but system calls. */
static void child_exec(const struct containerd__paths *paths, char *const *env, char *const *cover,
                       int log_fd, int null_fd)
{
    const char *const argv[] = {"containerd", "--config", paths->config, "--log-level", "warn", NULL};
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGPIPE, SIG_DFL);
    umask(022); /* it reaches into the files and directories of containers */
    setsid();
    dup2(null_fd, 0);
    dup2(log_fd, 1);
    dup2(log_fd, 2);
    close_range(3, ~0u, 0);
    if (cover && !containerd__cover(cover, paths->results))
        perror("mount a private /var/lib/cni for containerd");
    execvpe(argv[0], (char *const *)(uintptr_t)argv, env);
    _exit(127);
}

int containerd__spawn(const struct containerd__paths *paths, pid_t *pid, struct err *err)
{
    log_file_limit(paths->log, CONTAINERD__LOG_BYTES); /* no kubelet does that while it fails to start */
    int log_fd = open(paths->log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
    int null_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (log_fd < 0 || null_fd < 0) {
        int rc = err_set_errno(err, "open %s", paths->log);
        if (log_fd >= 0)
            close(log_fd);
        if (null_fd >= 0)
            close(null_fd);
        return rc;
    }
    containerd__record_inputs(paths);
    containerd__forget_other_shims(paths);
    char **cover = containerd__list_cover();
    mem_auto char **env = child_environment();
    *pid = fork();
    if (*pid == 0)
        child_exec(paths, env, cover, log_fd, null_fd);
    int error = errno;
    containerd__free_cover(cover);
    close(log_fd);
    close(null_fd);
    if (*pid < 0) {
        errno = error;
        return err_set_errno(err, "fork");
    }
    return record_pid(paths, *pid, err);
}

void containerd__end_process(pid_t pid, int grace_ms)
{
    int fd = open_pidfd(pid);
    if (fd < 0)
        return;
    struct pollfd ended = {.fd = fd, .events = POLLIN};
    kill(pid, SIGTERM);
    if (poll(&ended, 1, grace_ms) <= 0) {
        kill(pid, SIGKILL);
        poll(&ended, 1, 5000);
    }
    close(fd);
    waitpid(pid, NULL, WNOHANG);
}

/* Waits until the runtime answers Version and says that it is ready to run pods. */
static int wait_until_ready(const struct containerd__paths *paths, pid_t pid, struct err *err)
{
    int64_t deadline = clock_mono_us() + START_TIMEOUT_MS * INT64_C(1000);
    struct cri_runtime *rt = cri_connect(paths->socket);
    int rc;
    for (;;) {
        Cri__VersionResponse *version = NULL;
        rc = rt->ops->version(rt, &version, err);
        cri_free(version);
        if (rc == 0)
            break;
        if (waitpid(pid, NULL, WNOHANG) == pid) {
            rc = err_set(err, ERR_UNAVAILABLE, "containerd exited during startup, see %s", paths->log);
            break;
        }
        if (clock_mono_us() > deadline) {
            err_wrap(err, "containerd does not respond");
            break;
        }
        sleep_ms(START_LOOK_MS);
    }
    cri_disconnect(rt);
    return rc;
}

static void record_layers(const struct containerd *c)
{
    char events[4096];
    struct err err;
    while (read(c->layers_fd, events, sizeof(events)) > 0)
        ;
    if (c->records_layers && containerd__record_layers(&c->paths, &err))
        log_warn("containerd", "cannot sync new image layers: %s", err.message);
}

/* Waits for the end of containerd or of the supervision; true: containerd ended. Without inotify, it looks
 * for new layers regularly. */
static bool wait_for_end(struct containerd *c)
{
    struct pollfd fds[] = {{.fd = c->stop_fd, .events = POLLIN},
                           {.fd = open_pidfd(c->pid), .events = POLLIN},
                           {.fd = c->layers_fd, .events = POLLIN}};
    while (fds[1].fd >= 0 && !fds[0].revents && !fds[1].revents) {
        if (c->layers_fd >= 0 && poll(fds, 3, -1) <= 0)
            continue;
        const bool has_changed = c->layers_fd < 0 || fds[2].revents;
        poll(fds, 2, RECORD_DELAY_MS);
        if (has_changed && !fds[1].revents)
            record_layers(c);
    }
    if (fds[1].fd >= 0)
        close(fds[1].fd);
    return !fds[0].revents;
}

static void *supervise(void *arg)
{
    struct containerd *c = arg;
    while (wait_for_end(c)) {
        waitpid(c->pid, NULL, WNOHANG);
        log_warn("containerd", "process %d exited; restarting it", (int)c->pid);
        struct err err;
        struct pollfd stop = {.fd = c->stop_fd, .events = POLLIN};
        if (containerd__spawn(&c->paths, &c->pid, &err))
            log_error("containerd", "%s", err.message);
        if (poll(&stop, 1, RESPAWN_PAUSE_MS) > 0)
            break;
    }
    return NULL;
}

/* Releases up to 0.11.0 may have started and recorded a second one, which waits for the database. */
static pid_t adopt(const struct containerd__paths *paths)
{
    pid_t pid = containerd__running_pid(paths), recorded = recorded_pid(paths);
    if (recorded && recorded != pid)
        containerd__end_process(recorded, 0);
    if (pid)
        record_pid(paths, pid, NULL);
    return pid;
}

static void check_layers(struct containerd *c)
{
    struct err err;
    c->records_layers = !containerd__repair_layers(&c->paths, &err);
    if (!c->records_layers)
        log_warn("containerd", "cannot check the image layers: %s", err.message);
    c->layers_fd = containerd__watch_layers(&c->paths);
    record_layers(c);
}

/* Takes over a running containerd, unless it has read something at its start that has changed since. */
static int attach_or_spawn(struct containerd *c, const struct containerd_options *options,
                           bool config_changed, struct err *err)
{
    c->pid = options->ahead ?: adopt(&c->paths);
    if (c->pid && (config_changed || !containerd__has_same_inputs(&c->paths))) {
        log_info("containerd", "restarting for a changed %s; containers keep running",
                 config_changed ? "configuration" : "environment, binary or set of trusted CAs");
        containerd__end_process(c->pid, END_GRACE_MS);
        c->pid = 0;
    }
    if (!c->pid)
        containerd__prepare_state(&c->paths);
    int rc = c->pid ? 0 : containerd__spawn(&c->paths, &c->pid, err);
    if (rc == 0)
        rc = wait_until_ready(&c->paths, c->pid, err);
    if (rc == 0)
        check_layers(c);
    struct cri_runtime *rt = cri_connect(c->paths.socket);
    if (rc == 0)
        rc = pause_image_ensure(rt, options->data_dir, err);
    cri_disconnect(rt);
    return rc;
}

pid_t containerd_start_ahead(const struct containerd_options *options)
{
    struct containerd__paths paths;
    struct err err; /* containerd_start meets it again, and tells */
    pid_t pid = 0;
    containerd__paths_init(&paths, options->data_dir);
    if (!containerd__running_pid(&paths) && containerd__is_configured(&paths, options) &&
        !(paths.run && containerd__make_dirs(paths.run, &err)) &&
        !containerd__prepare_results(options->data_dir, &err)) {
        containerd__prepare_state(&paths);
        containerd__spawn(&paths, &pid, &err);
    }
    containerd__paths_free(&paths);
    return pid > 0 ? pid : 0;
}

void containerd_end_ahead(pid_t ahead)
{
    if (ahead)
        containerd__end_process(ahead, END_GRACE_MS);
}

static void log_registry_mistakes(const struct containerd_options *options)
{
    json_auto_t *mistakes = registry_hosts_mistakes(options->data_dir, options->registries);
    for (size_t i = 0; i < json_array_size(mistakes); i++)
        log_warn("containerd", "%s", json_string_value(json_array_get(mistakes, i)));
}

static void free_supervisor(struct containerd *c)
{
    if (c->stop_fd >= 0)
        close(c->stop_fd);
    if (c->layers_fd >= 0)
        close(c->layers_fd);
    containerd__paths_free(&c->paths);
    free(c);
}

int containerd_start(struct containerd **out, const struct containerd_options *options, struct err *err)
{
    struct containerd *c = mem_zalloc(sizeof(*c));
    bool changed;
    c->layers_fd = -1;
    containerd__paths_init(&c->paths, options->data_dir);
    log_registry_mistakes(options);
    int rc = containerd__write_config(&c->paths, options, &changed, err);
    if (rc == 0)
        rc = containerd__prepare_results(options->data_dir, err);
    if (rc == 0)
        rc = attach_or_spawn(c, options, changed, err);
    c->stop_fd = rc == 0 ? eventfd(0, EFD_CLOEXEC) : -1;
    if (rc == 0 && c->stop_fd < 0)
        rc = err_set(err, ERR_INTERNAL, "cannot supervise containerd");
    if (rc == 0)
        rc = thread_start(&c->thread, THREAD("cri-supervisor"), supervise, c, err);
    if (rc) {
        free_supervisor(c);
        return rc;
    }
    *out = c;
    return 0;
}

const char *containerd_endpoint(const struct containerd *c)
{
    return c->paths.socket;
}

void containerd_release(struct containerd *c)
{
    if (!c)
        return;
    eventfd_write(c->stop_fd, 1);
    pthread_join(c->thread, NULL);
    free_supervisor(c);
}
