/* Follows `drbdsetup events2`; see drbd.h. Its output only says that something has changed. */
#include "mirror/drbd.h"

#include "base/mem.h"
#include "base/subprocess.h"
#include "base/thread.h"
#include "pack/flow.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#define RESTART_MS 2000

struct drbd_events {
    void (*changed)(void *arg);
    void *arg;
    int stop_fd;
    pthread_t thread;
};

/* Until the program ends, or the stop. */
static void follow(struct drbd_events *events)
{
    mem_auto char *program = subprocess_find("drbdsetup");
    int ends[2];
    if (!program || pipe2(ends, O_CLOEXEC) != 0)
        return;
    flow_auto_fd int output = ends[0];
    pid_t pid = subprocess_start(
        &(struct subprocess_call){.argv = (const char *[]){program, "events2", "all", NULL}}, ends[1]);
    close(ends[1]);
    struct pollfd fds[] = {{output, POLLIN, 0}, {events->stop_fd, POLLIN, 0}};
    char bytes[4096];
    while (TEMP_FAILURE_RETRY(poll(fds, 2, -1)) > 0 && !fds[1].revents &&
           read(output, bytes, sizeof(bytes)) > 0)
        events->changed(events->arg);
    if (pid > 0 && kill(pid, SIGKILL) == 0)
        TEMP_FAILURE_RETRY(waitpid(pid, NULL, 0));
}

/* While the program does not run, this polls. */
static void *events_main(void *arg)
{
    struct drbd_events *events = arg;
    for (follow(events); poll(&(struct pollfd){events->stop_fd, POLLIN, 0}, 1, RESTART_MS) <= 0;
         follow(events))
        events->changed(events->arg);
    return NULL;
}

struct drbd_events *drbd_events_start(void (*changed)(void *arg), void *arg)
{
    struct drbd_events *events = mem_alloc(sizeof(*events));
    *events = (struct drbd_events){.changed = changed, .arg = arg, .stop_fd = eventfd(0, EFD_CLOEXEC)};
    if (events->stop_fd >= 0 &&
        !thread_start(&events->thread, THREAD("drbd-events"), events_main, events, &(struct err){0}))
        return events;
    if (events->stop_fd >= 0)
        close(events->stop_fd);
    free(events);
    return NULL;
}

void drbd_events_stop(struct drbd_events *events)
{
    if (!events)
        return;
    eventfd_write(events->stop_fd, 1);
    pthread_join(events->thread, NULL);
    close(events->stop_fd);
    free(events);
}
