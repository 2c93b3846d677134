/*
 * See watchdog.h. A component also stalls while the disk is slow, or during a long computation, and a restart
 * helps with neither. They differ from a deadlock in the states of the process's threads.
 */
#include "base/watchdog.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"

#include <dirent.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define NOTIFY_VARIABLE "NOTIFY_SOCKET"
#define WAITING_CHECKS_MAX 6  /* at which no thread ran: a deadlock */
#define RUNNING_CHECKS_MAX 90 /* at which some thread ran: an endless loop */
#define SYSTEMD_INTERVALS 9

enum activity { ALL_WAIT, SOME_RUN, SOME_WAIT_FOR_IO };

static struct {
    struct worker worker;
    int64_t interval_us;
    char *notify_socket; /* NULL: no service manager listens */
    bool started;
    pthread_key_t thread_probe;
    pthread_mutex_t lock; /* the rest */
    struct watchdog_probe *probes;
} dog = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* The protocol of sd_notify(3). */
static void notify(const char *message)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const struct timeval limit = {dog.interval_us / 1000000, dog.interval_us % 1000000};
    size_t len = dog.notify_socket ? strlen(dog.notify_socket) : 0;
    if (!len || len >= sizeof(address.sun_path))
        return;
    memcpy(address.sun_path, dog.notify_socket, len);
    if (address.sun_path[0] == '@')
        address.sun_path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
    sendto(fd, message, strlen(message), MSG_NOSIGNAL, (struct sockaddr *)&address,
           (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len));
    close(fd);
}

/* As in proc(5); 0: the thread has ended. */
static char thread_state(const char *tasks, const char *id)
{
    buf_auto struct buf stat = BUF_INIT;
    mem_auto char *path = mem_printf("%s/%s/stat", tasks, id);
    const char *name_end = file_read(&stat, path, NULL) ? NULL : strrchr(buf_str(&stat), ')');
    return name_end && name_end[1] ? name_end[2] : 0;
}

/* Of the threads in a directory of /proc, except this one. */
static enum activity find_activity(const char *tasks)
{
    enum activity found = ALL_WAIT;
    DIR *threads = opendir(tasks);
    if (!threads)
        return SOME_RUN;
    for (const struct dirent *entry; found != SOME_WAIT_FOR_IO && (entry = readdir(threads));) {
        if (entry->d_name[0] == '.' || strtol(entry->d_name, NULL, 10) == gettid())
            continue;
        char state = thread_state(tasks, entry->d_name);
        found = state == 'D' ? SOME_WAIT_FOR_IO : state == 'R' ? SOME_RUN : found;
    }
    closedir(threads);
    return found;
}

bool watchdog_waits_for_io(pid_t process)
{
    mem_auto char *tasks = mem_printf("/proc/%d/task", process);
    return find_activity(tasks) == SOME_WAIT_FOR_IO;
}

static bool is_stalled(struct watchdog_probe *probe)
{
    if (pthread_mutex_trylock(probe->lock))
        return true;
    bool stalled = probe->progress == probe->seen && probe->has_work && probe->has_work(probe->arg);
    probe->seen = probe->progress;
    pthread_mutex_unlock(probe->lock);
    return stalled;
}

static void check(struct watchdog_probe *probe)
{
    enum activity activity = ALL_WAIT;
    if (!is_stalled(probe) || (activity = find_activity("/proc/self/task")) == SOME_WAIT_FOR_IO) {
        probe->waiting_checks = probe->running_checks = 0;
        return;
    }
    probe->waiting_checks += activity == ALL_WAIT;
    probe->running_checks += activity == SOME_RUN;
    if (probe->waiting_checks < WAITING_CHECKS_MAX && probe->running_checks < RUNNING_CHECKS_MAX)
        return;
    log_error("watchdog",
              "%s has made no progress for %lld s, and does not wait for the disk: aborting, so that the "
              "node is started again. This is a bug in katena",
              probe->name,
              (long long)((probe->waiting_checks + probe->running_checks) * dog.interval_us / 1000000));
    abort();
}

/* Each message arms it, so none of them is essential. */
void watchdog_feed(void)
{
    char message[64];
    snprintf(message, sizeof(message), "WATCHDOG_USEC=%lld\nWATCHDOG=1",
             (long long)dog.interval_us * SYSTEMD_INTERVALS);
    notify(message);
}

static int64_t pass(void *arg)
{
    (void)arg;
    pthread_mutex_lock(&dog.lock);
    for (struct watchdog_probe *probe = dog.probes; probe; probe = probe->next)
        check(probe);
    pthread_mutex_unlock(&dog.lock);
    watchdog_feed();
    return dog.interval_us;
}

void watchdog_add(struct watchdog_probe *probe)
{
    pthread_mutex_lock(&dog.lock);
    if (dog.started) {
        probe->next = dog.probes;
        dog.probes = probe;
    }
    pthread_mutex_unlock(&dog.lock);
}

void watchdog_remove(struct watchdog_probe *probe)
{
    pthread_mutex_lock(&dog.lock);
    struct watchdog_probe **at = &dog.probes;
    while (*at && *at != probe)
        at = &(*at)->next;
    if (*at)
        *at = probe->next;
    pthread_mutex_unlock(&dog.lock);
}

/* ---- callbacks ---- */

struct thread_probe {
    struct watchdog_probe probe;
    pthread_mutex_t lock;
    unsigned depth;
};

static bool is_in_callback(void *own)
{
    return ((struct thread_probe *)own)->depth > 0;
}

static void thread_probe_free(void *arg)
{
    struct thread_probe *own = arg;
    watchdog_remove(&own->probe);
    free(own);
}

static struct thread_probe *thread_probe_new(const char *name)
{
    struct thread_probe *own = mem_alloc(sizeof(*own));
    *own = (struct thread_probe){{.name = name, .lock = &own->lock, .has_work = is_in_callback, .arg = own},
                                 .lock = PTHREAD_MUTEX_INITIALIZER};
    pthread_setspecific(dog.thread_probe, own);
    watchdog_add(&own->probe);
    return own;
}

void watchdog_enter(const char *name)
{
    if (!dog.started)
        return;
    struct thread_probe *own = pthread_getspecific(dog.thread_probe) ?: thread_probe_new(name);
    pthread_mutex_lock(&own->lock);
    own->depth++;
    pthread_mutex_unlock(&own->lock);
}

void watchdog_leave(void)
{
    struct thread_probe *own = dog.started ? pthread_getspecific(dog.thread_probe) : NULL;
    if (!own)
        return;
    pthread_mutex_lock(&own->lock);
    own->depth--;
    own->probe.progress++;
    pthread_mutex_unlock(&own->lock);
}

/* ---- start and stop ---- */

void watchdog_claim(int64_t interval_us)
{
    dog.interval_us = interval_us;
    free(dog.notify_socket); /* the parent's */
    dog.notify_socket = mem_strdup(getenv(NOTIFY_VARIABLE));
    unsetenv(NOTIFY_VARIABLE);
}

void watchdog_start(int64_t interval_us)
{
    watchdog_claim(interval_us);
    dog.started = dog.started || !pthread_key_create(&dog.thread_probe, thread_probe_free);
    worker_init(&dog.worker, pass, NULL);
    worker_start(&dog.worker, "watchdog");
}

void watchdog_stop(void)
{
    worker_stop(&dog.worker);
    worker_free(&dog.worker);
    watchdog_release();
}

void watchdog_release(void)
{
    notify("WATCHDOG_USEC=0");
    if (dog.notify_socket)
        setenv(NOTIFY_VARIABLE, dog.notify_socket, 1);
    free(dog.notify_socket);
    dog.notify_socket = NULL;
}
