/* Copies bytes between a plain socket and a TLS session, until either ends. */
#include "http/http_internal.h"
#include "base/clock.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#define TUNNEL_BLOCK 16384 /* one TLS record */
#define KEEPALIVE_S 180
#define STALL_MAX_US INT64_C(600000000)
#define LOOK_MS 50

/* One direction: what was read and is not written yet. */
struct flow {
    char bytes[TUNNEL_BLOCK];
    size_t at, len;
    bool ended; /* nothing more will be read */
    bool stuck; /* the writing side takes nothing now */
};

struct tunnel {
    gnutls_session_t session;
    int tls_fd;
    int fd;
    bool asked_by_tls; /* at which side he is who has asked for the tunnel, … */
    bool hung_up;      /* … and whether he has left */
    int linger_ms;
    struct flow in;  /* client to stream */
    struct flow out; /* stream to client */
};

static bool is_later(const struct tunnel *t, ssize_t rc)
{
    if (!t->session)
        return rc < 0 && (errno == EAGAIN || errno == EINTR);
    return rc == GNUTLS_E_AGAIN || rc == GNUTLS_E_INTERRUPTED || rc == GNUTLS_E_WARNING_ALERT_RECEIVED;
}

/* Each step returns whether it moved anything. */
static bool read_client(struct tunnel *t)
{
    if (t->in.len || t->in.ended)
        return false;
    ssize_t n = t->session ? gnutls_record_recv(t->session, t->in.bytes, TUNNEL_BLOCK)
                           : recv(t->tls_fd, t->in.bytes, TUNNEL_BLOCK, 0);
    if (n > 0) {
        t->in.at = 0;
        t->in.len = (size_t)n;
        return true;
    }
    if (is_later(t, n))
        return false;
    t->in.ended = true;
    return true;
}

static bool write_stream(struct tunnel *t)
{
    if (!t->in.len)
        return false;
    ssize_t n = send(t->fd, t->in.bytes + t->in.at, t->in.len, MSG_DONTWAIT | MSG_NOSIGNAL);
    t->in.stuck = n < 0 && (errno == EAGAIN || errno == EINTR);
    if (t->in.stuck)
        return false;
    if (n < 0) { /* the stream wants no more: let the rest go */
        n = (ssize_t)t->in.len;
    }
    t->in.at += (size_t)n;
    t->in.len -= (size_t)n;
    return true;
}

static bool read_stream(struct tunnel *t)
{
    if (t->out.len || t->out.ended)
        return false;
    ssize_t n = recv(t->fd, t->out.bytes, TUNNEL_BLOCK, MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    t->out.ended = n <= 0;
    t->out.at = 0;
    t->out.len = n > 0 ? (size_t)n : 0;
    return true;
}

static bool write_client(struct tunnel *t)
{
    if (!t->out.len)
        return false;
    ssize_t n = t->session ? gnutls_record_send(t->session, t->out.bytes + t->out.at, t->out.len)
                           : send(t->tls_fd, t->out.bytes + t->out.at, t->out.len, MSG_NOSIGNAL);
    t->out.stuck = n < 0 && is_later(t, n);
    if (t->out.stuck)
        return false;
    if (n < 0) { /* the client is gone */
        t->out.len = 0;
        t->out.ended = true;
        return true;
    }
    t->out.at += (size_t)n;
    t->out.len -= (size_t)n;
    return true;
}

/* Until something can be moved again. False: who asked has left, and the other side does nothing. */
static bool wait_for_either(struct tunnel *t)
{
    struct pollfd fds[2] = {{.fd = t->tls_fd}, {.fd = t->fd}};
    if (!t->in.len && !t->in.ended)
        fds[0].events |= POLLIN;
    if (t->out.len)
        fds[0].events |= POLLOUT;
    if (!t->out.len && !t->out.ended)
        fds[1].events |= POLLIN;
    if (t->in.len)
        fds[1].events |= POLLOUT;
    struct pollfd *asker = &fds[!t->asked_by_tls];
    int hang_up = POLLHUP | POLLERR | (t->asked_by_tls ? POLLRDHUP : 0);
    t->hung_up |= t->asked_by_tls && t->in.ended;
    if (!t->hung_up)
        asker->events = (short)(asker->events | hang_up);
    for (int i = 0; i < 2; i++)
        if (!fds[i].events)
            fds[i].fd = -1; /* a hang-up alone must not wake us over and over */
    int ready = poll(fds, 2, t->hung_up ? t->linger_ms : -1);
    t->hung_up |= (asker->revents & hang_up) != 0;
    return ready != 0;
}

static void carry(struct tunnel *t)
{
    bool told = false;
    while (!(t->out.ended && !t->out.len)) {
        bool moved = read_client(t);
        moved |= write_stream(t);
        moved |= read_stream(t);
        moved |= write_client(t);
        if (t->in.ended && !t->in.len && !told) {
            shutdown(t->fd, SHUT_WR);
            told = true;
        }
        if (!moved && !wait_for_either(t))
            break;
    }
    if (t->session)
        gnutls_bye(t->session, GNUTLS_SHUT_WR);
    shutdown(t->fd, SHUT_RDWR);
}

void http_tunnel_run(gnutls_session_t session, int tls_fd, int fd)
{
    carry(
        &(struct tunnel){.session = session, .tls_fd = tls_fd, .fd = fd, .linger_ms = HTTP_TUNNEL_LINGER_MS});
}

void http_keep_alive(int fd)
{
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){KEEPALIVE_S}, sizeof(int));
}

/* A ping that comes to a closed socket resets the connection, and what the kernel has not sent is lost. So
 * input is discarded until the client has all output, or nothing has moved for linger_ms. Input alone keeps
 * it open for STALL_MAX_US. */
static void linger(int fd, int linger_ms)
{
    char bytes[TUNNEL_BLOCK];
    int before = 0, left;
    int64_t sent_us = 0;
    for (int idle_ms = 0; idle_ms < linger_ms && ioctl(fd, SIOCOUTQ, &left) == 0 && left; before = left) {
        sent_us = left != before ? clock_mono_us() : sent_us;
        bool has_input = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, LOOK_MS) > 0;
        if (clock_mono_us() - sent_us > STALL_MAX_US ||
            (has_input && recv(fd, bytes, sizeof(bytes), MSG_DONTWAIT) <= 0))
            return;
        idle_ms = has_input || left != before ? 0 : idle_ms + LOOK_MS;
    }
}

void http_tunnel_serve(gnutls_session_t session, int tls_fd, int fd, int linger_ms)
{
    http_keep_alive(tls_fd);
    carry(&(struct tunnel){
        .session = session, .tls_fd = tls_fd, .fd = fd, .asked_by_tls = true, .linger_ms = linger_ms});
    linger(tls_fd, linger_ms);
}
