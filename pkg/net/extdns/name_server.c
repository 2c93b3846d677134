/* See name_server.h. The sockets are our own, because those of libldns cannot be interrupted. */
#include "extdns/name_server.h"

#include "base/clock.h"
#include "base/mem.h"
#include "peer/resolve.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define TIMEOUT_US INT64_C(5000000)
#define RESOLVE_TIMEOUT_US INT64_C(20000000) /* the host's first resolver may be down */

/* The functions that return bool set errno when they fail. */
static bool await(const struct name_server *server, struct pollfd what, int64_t deadline_us)
{
    struct pollfd fds[] = {what, {server->stop_fd, POLLIN, 0}};
    int ready;
    do {
        int64_t left_ms = (deadline_us - clock_mono_us()) / 1000;
        ready = left_ms > 0 ? poll(fds, 2, (int)left_ms) : 0;
    } while (ready < 0 && errno == EINTR);
    errno = ETIMEDOUT;
    return ready > 0 && !fds[1].revents;
}

static void on_resolved(void *fd)
{
    eventfd_write(*(int *)fd, 1);
}

static void resolve(const struct name_server *server, struct resolved *out)
{
    int fd = eventfd(0, EFD_CLOEXEC);
    struct resolver *resolver = resolver_open(on_resolved, &fd);
    struct resolution *resolution = resolution_start(resolver, server->host);
    if (resolution && !resolution_done(resolution, out) &&
        await(server, (struct pollfd){fd, POLLIN, 0}, clock_mono_us() + RESOLVE_TIMEOUT_US))
        resolution_done(resolution, out);
    resolution_end(resolution);
    resolver_close(resolver);
    close(fd);
}

static bool connect_to(struct name_server *server, const char *address)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    mem_auto char *port = mem_printf("%d", server->port);
    struct addrinfo *to;
    int error = 0;
    errno = EINVAL;
    if (getaddrinfo(address, port, &hints, &to))
        return false;
    server->fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (server->fd < 0 || (connect(server->fd, to->ai_addr, to->ai_addrlen) && errno != EINPROGRESS) ||
        !await(server, (struct pollfd){server->fd, POLLOUT, 0}, clock_mono_us() + TIMEOUT_US) ||
        getsockopt(server->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof(error)}))
        error = errno;
    freeaddrinfo(to);
    if (error)
        name_server_close(server);
    errno = error;
    return !error;
}

/* Sends (POLLOUT) or receives (POLLIN) exactly len bytes. */
static bool transfer(const struct name_server *server, short direction, char *bytes, size_t len,
                     int64_t deadline_us)
{
    for (size_t done = 0; done < len;) {
        if (!await(server, (struct pollfd){server->fd, direction, 0}, deadline_us))
            return false;
        ssize_t n = direction == POLLOUT ? send(server->fd, bytes + done, len - done, MSG_NOSIGNAL)
                                         : recv(server->fd, bytes + done, len - done, 0);
        if (n == 0)
            errno = ECONNRESET;
        if (n > 0)
            done += (size_t)n;
        else if (errno != EAGAIN)
            return false;
    }
    return true;
}

static bool round_trip(const struct name_server *server, struct buf *response, const struct buf *request)
{
    int64_t deadline_us = clock_mono_us() + TIMEOUT_US;
    char length[2] = {0};
    if (!transfer(server, POLLOUT, request->data, request->len, deadline_us) ||
        !transfer(server, POLLIN, length, sizeof(length), deadline_us))
        return false;
    buf_reserve(response, ldns_read_uint16(length));
    response->len = ldns_read_uint16(length);
    return transfer(server, POLLIN, response->data, response->len, deadline_us);
}

/* A server may close a connection between requests. Repeating an update is safe, because of its
 * prerequisites. */
static int deliver(struct name_server *server, struct buf *response, const struct buf *request,
                   struct err *err)
{
    struct resolved addresses = {.count = 0};
    if (server->fd >= 0 && round_trip(server, response, request))
        return 0;
    resolve(server, &addresses);
    for (size_t i = 0; i < addresses.count; i++) {
        name_server_close(server);
        if (connect_to(server, addresses.texts[i]) && round_trip(server, response, request))
            return 0;
    }
    server->reason = "ServerUnreachable";
    return err_set(err, ERR_UNAVAILABLE, "cannot reach %s at TCP port %d: %s", server->host, server->port,
                   addresses.count ? strerror(errno) : "its name cannot be resolved");
}

static int exchange(struct name_server *server, ldns_pkt **out, ldns_pkt *request, struct err *err)
{
    static const struct {
        const char *reason, *text;
    } failures[] = {
        [WIRE_MALFORMED] = {"InvalidResponse", "sends malformed responses"},
        [WIRE_UNVERIFIED] = {"InvalidResponse", "sends responses that are not signed with the key"},
        [WIRE_KEY_REJECTED] = {"KeyRejected", "rejects the key: check its name, algorithm and secret"},
        [WIRE_CLOCK_SKEW] = {"ClockSkew", "rejects the time of the signature: synchronize the clocks"},
    };
    buf_auto struct buf sent = BUF_INIT, received = BUF_INIT;
    if (!request || !wire_sign(&sent, request, &server->key))
        return err_set(err, ERR_FORBIDDEN, "the request does not fit into a DNS message");
    int rc = deliver(server, &received, &sent, err);
    if (rc)
        return rc;
    enum wire_verdict verdict = wire_verify(out, received.data, received.len, request, &server->key);
    if (verdict == WIRE_VERIFIED)
        return 0;
    server->reason = failures[verdict].reason;
    return err_set(err, ERR_UNAVAILABLE, "%s %s", server->host, failures[verdict].text);
}

int name_server_query(struct name_server *server, struct rrset *out, const char *name, const char *type,
                      struct err *err)
{
    message_auto ldns_pkt *request = wire_query(name, type), *response = NULL;
    int rc = exchange(server, &response, request, err);
    if (rc)
        return rc;
    ldns_pkt_rcode rcode = ldns_pkt_get_rcode(response);
    if (rcode != LDNS_RCODE_NOERROR && rcode != LDNS_RCODE_NXDOMAIN)
        return err_set(err, ERR_FORBIDDEN, "the name server answers a query with %s",
                       message_rcode_name(response));
    if (!ldns_pkt_aa(response))
        return err_set(err, ERR_NOT_FOUND, "the name server is not authoritative for the name");
    *out = wire_rrset(response, name, type);
    return 0;
}

int name_server_update(struct name_server *server, const struct dns_update *update, struct err *err)
{
    message_auto ldns_pkt *request = wire_update(server->zone, update), *response = NULL;
    int rc = exchange(server, &response, request, err);
    if (rc)
        return rc;
    ldns_pkt_rcode rcode = ldns_pkt_get_rcode(response);
    if (rcode == LDNS_RCODE_NOERROR)
        return 0;
    return err_set(err,
                   rcode == LDNS_RCODE_YXRRSET || rcode == LDNS_RCODE_NXRRSET ? ERR_CONFLICT : ERR_FORBIDDEN,
                   "the name server answers the update with %s", message_rcode_name(response));
}

void name_server_close(struct name_server *server)
{
    if (server->fd >= 0)
        close(server->fd);
    server->fd = -1;
}
