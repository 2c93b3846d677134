/* See probe.h. */
#include "netcheck/probe.h"

#include "base/clock.h"
#include "base/mem.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define RESEND_MS 700
#define LABEL_MAX 63

static int connect_to(int fd, const struct probe *probe)
{
    struct sockaddr_in four = {.sin_family = AF_INET, .sin_port = htons((uint16_t)probe->port)};
    struct sockaddr_in6 six = {.sin6_family = AF_INET6, .sin6_port = four.sin_port};
    memcpy(&four.sin_addr, probe->ip.bytes, sizeof(four.sin_addr));
    memcpy(&six.sin6_addr, probe->ip.bytes, sizeof(six.sin6_addr));
    return probe->ip.family == IP_V6 ? connect(fd, (struct sockaddr *)&six, sizeof(six))
                                     : connect(fd, (struct sockaddr *)&four, sizeof(four));
}

/* For the name's A record (RFC 1035, 4.1). */
static void send_query(int fd, const char *name)
{
    static const uint8_t header[12] = {[2] = 1, [5] = 1}, end[] = {0, 0, 1, 0, 1};
    buf_auto struct buf query = BUF_INIT;
    buf_append(&query, header, sizeof(header));
    while (*name) {
        uint8_t len = (uint8_t)MIN(strcspn(name, "."), LABEL_MAX);
        buf_append(&query, &len, 1);
        buf_append(&query, name, len);
        name += len + (name[len] == '.');
    }
    buf_append(&query, end, sizeof(end));
    send(fd, query.data, query.len, MSG_NOSIGNAL);
}

/* TCP_DEFER_ACCEPT holds back a client's last ACK of the handshake, and no lingering makes the close a reset.
 */
static int begin(struct probe *probe, const struct test_pod *pod)
{
    bool six = probe->ip.family == IP_V6;
    int type = probe->query ? SOCK_DGRAM : SOCK_STREAM, one = 1;
    int fd = probe->from_host
                 ? socket(ip_family_domain(probe->ip.family), type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)
                 : test_pod_socket(pod, probe->ip.family, type);
    probe->result = PROBE_SILENT;
    if (fd >= 0 && !probe->query) {
        setsockopt(fd, IPPROTO_TCP, TCP_DEFER_ACCEPT, &one, sizeof(one));
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){.l_onoff = 1}, sizeof(struct linger));
        setsockopt(fd, six ? IPPROTO_IPV6 : IPPROTO_IP, six ? IPV6_RECVERR : IP_RECVERR, &one, sizeof(one));
    }
    if (fd >= 0 && (!connect_to(fd, probe) || errno == EINPROGRESS))
        return fd;
    probe->result = PROBE_REJECTED;
    if (fd >= 0)
        close(fd);
    return -1;
}

/* An ICMP "port unreachable" is ECONNREFUSED too, but leaves a message in the error queue. */
static enum probe_result result_of(int fd, const struct probe *probe)
{
    int error = 0;
    char byte;
    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)});
    bool by_icmp = recv(fd, &byte, 1, MSG_ERRQUEUE) >= 0;
    if (!error && !by_icmp)
        return PROBE_ANSWERED;
    return error == ECONNREFUSED && !by_icmp && !probe->query ? PROBE_RESET : PROBE_REJECTED;
}

/* Returns how many still wait. */
static size_t collect(struct probe *probes, struct pollfd *fds, size_t count)
{
    size_t waiting = 0;
    for (size_t i = 0; i < count; i++) {
        if (fds[i].fd >= 0 && fds[i].revents) {
            probes[i].result = result_of(fds[i].fd, &probes[i]);
            close(fds[i].fd);
            fds[i].fd = -1;
        }
        waiting += fds[i].fd >= 0;
    }
    return waiting;
}

void probes_run(struct probe *probes, size_t count, const struct test_pod *pod, int timeout_ms, int stop_fd)
{
    mem_auto struct pollfd *fds = mem_calloc(count + 1, sizeof(*fds));
    for (size_t i = 0; i < count; i++)
        fds[i] = (struct pollfd){.fd = begin(&probes[i], pod), .events = probes[i].query ? POLLIN : POLLOUT};
    fds[count] = (struct pollfd){.fd = stop_fd, .events = POLLIN};
    int64_t now_ms = clock_mono_us() / 1000, until_ms = now_ms + timeout_ms, send_ms = now_ms;
    for (; collect(probes, fds, count) && now_ms < until_ms && !fds[count].revents;
         now_ms = clock_mono_us() / 1000) {
        for (size_t i = 0; now_ms >= send_ms && i < count; i++)
            if (fds[i].fd >= 0 && probes[i].query)
                send_query(fds[i].fd, probes[i].query);
        send_ms = now_ms >= send_ms ? now_ms + RESEND_MS : send_ms;
        poll(fds, count + 1, (int)(MIN(until_ms, send_ms) - now_ms));
    }
    for (size_t i = 0; i < count; i++)
        if (fds[i].fd >= 0)
            close(fds[i].fd);
}
