/* See probes.h. */
#include "proxy/probes.h"

#include "base/mem.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define STEP_US 1000000LL    /* between two targets */
#define SILENCE_US 8000000LL /* after the last one: the kernel has sent its SYN four times by then */
#define RUNNING_MAX 64       /* further ones wait */

enum state { WAITING, RUNNING, ANSWERED, SILENT };

struct probe {
    struct ip host;
    enum state state;
    int fds[PROBES_TARGETS];
    size_t started; /* of those */
    int64_t due_us;
    bool asked;
};

/* A connection that is on its way; -1: there is none, and *answered says what to make of that. Where this
 * host cannot even try, nothing is known against the other one. */
static int start_connection(const struct conntrack_end *to, bool *answered)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons(to->port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = htons(to->port)};
    memcpy(&four.sin_addr, to->ip.bytes, sizeof(four.sin_addr));
    memcpy(&six.sin6_addr, to->ip.bytes, sizeof(six.sin6_addr));
    int fd = socket(ip_family_domain(to->ip.family), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int rc = fd < 0                   ? -1
             : to->ip.family == IP_V6 ? connect(fd, (struct sockaddr *)&six, sizeof(six))
                                      : connect(fd, (struct sockaddr *)&four, sizeof(four));
    if (!rc || errno == EINPROGRESS)
        return fd;
    *answered = errno != ENETUNREACH && errno != EHOSTUNREACH && errno != ENETDOWN;
    if (fd >= 0)
        close(fd);
    return -1;
}

/* Closes a connection that has come to a result. */
static bool has_answer(int *fd)
{
    int error = 0;
    socklen_t len = sizeof(error);
    if (*fd < 0 || poll(&(struct pollfd){.fd = *fd, .events = POLLOUT}, 1, 0) != 1)
        return false;
    getsockopt(*fd, SOL_SOCKET, SO_ERROR, &error, &len);
    close(*fd);
    *fd = -1;
    return !error || error == ECONNREFUSED || error == ECONNRESET || error == EPIPE;
}

static void stop(struct probe *p)
{
    for (; p->started; p->started--)
        if (p->fds[p->started - 1] >= 0)
            close(p->fds[p->started - 1]);
}

static void step(struct probe *p, const struct conntrack_end targets[PROBES_TARGETS], int64_t now_us)
{
    bool answered = false, exhausted = p->started == PROBES_TARGETS || !targets[p->started].port;
    for (size_t i = 0; i < p->started; i++)
        answered |= has_answer(&p->fds[i]);
    if (!answered && !exhausted) {
        p->fds[p->started] = start_connection(&targets[p->started], &answered);
        p->started++;
        bool last = p->started == PROBES_TARGETS || !targets[p->started].port;
        p->due_us = now_us + (last ? SILENCE_US : STEP_US);
    }
    p->state = answered ? ANSWERED : exhausted ? SILENT : RUNNING;
    if (p->state == RUNNING)
        return;
    stop(p);
    p->due_us = now_us + (answered ? PROBES_AGAIN_US : STEP_US);
}

static size_t count_running(const struct probes *probes)
{
    size_t count = 0;
    for (size_t i = 0; i < probes->count; i++)
        count += probes->items[i].state == RUNNING;
    return count;
}

static struct probe *find_or_add(struct probes *probes, const struct ip *host)
{
    for (size_t i = 0; i < probes->count; i++)
        if (!memcmp(&probes->items[i].host, host, sizeof(*host)))
            return &probes->items[i];
    probes->items = mem_reallocarray(probes->items, probes->count + 1, sizeof(*probes->items));
    probes->items[probes->count] = (struct probe){.host = *host, .state = WAITING};
    return &probes->items[probes->count++];
}

bool probes_find_silent(struct probes *probes, const struct conntrack_end targets[PROBES_TARGETS],
                        int64_t now_us)
{
    struct probe *p = find_or_add(probes, &targets[0].ip);
    p->asked = true;
    if (now_us < p->due_us)
        return p->state == SILENT;
    if (p->state == RUNNING || count_running(probes) < RUNNING_MAX) {
        step(p, targets, now_us);
    } else {
        p->state = WAITING;
        p->due_us = now_us + STEP_US;
    }
    return p->state == SILENT;
}

int64_t probes_end_round(struct probes *probes)
{
    int64_t due_us = INT64_MAX;
    for (size_t i = probes->count; i-- > 0;) {
        struct probe *p = &probes->items[i];
        if (p->asked) {
            due_us = p->due_us < due_us ? p->due_us : due_us;
            p->asked = false;
        } else {
            stop(p);
            *p = probes->items[--probes->count];
        }
    }
    return due_us;
}

void probes_free(struct probes *probes)
{
    for (size_t i = 0; i < probes->count; i++)
        stop(&probes->items[i]);
    free(probes->items);
}
