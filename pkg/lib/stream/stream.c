/* See stream.h: protocol negotiation with the client, and the connection to the runtime. */
#include "stream/stream_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "stream/tcp_peer.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define SILENCE_MS 7000 /* kubectl pings every five seconds */
/* What a client sent before it hung up is still passed on, as long as the runtime takes some of it within
 * this time. A client that is there has no such limit: it may be a pager that waits for a key. */
#define STALL_MS 30000
#define OUTPUT_BUFFER (8 << 20) /* the kernel doubles it for its own accounting */
#define LOOK_MS 250             /* meanwhile, whether the node stops */

/* In the order of preference; each table ends with NULL. */
static const char *const spdy_exec[] = {"v4.channel.k8s.io", "v3.channel.k8s.io", "v2.channel.k8s.io",
                                        "channel.k8s.io", NULL};
static const char *const spdy_forward[] = {"portforward.k8s.io", NULL};
static const char *const websocket_exec[] = {"v5.channel.k8s.io",
                                             "v4.channel.k8s.io",
                                             "v4.base64.channel.k8s.io",
                                             "v3.channel.k8s.io",
                                             "channel.k8s.io",
                                             "base64.channel.k8s.io",
                                             NULL};
static const char *const websocket_forward[] = {"SPDY/3.1+portforward.k8s.io", "v4.channel.k8s.io",
                                                "v4.base64.channel.k8s.io", NULL};
static const char *const websocket_log[] = {"binary.k8s.io", "base64.binary.k8s.io", NULL};
static const char *const nothing[] = {NULL};

static const char *const *const supported[][3] = {
    [STREAM_SPDY] = {[STREAM_COMMAND] = spdy_exec, [STREAM_PORTS] = spdy_forward, [STREAM_LOG] = nothing},
    [STREAM_WEBSOCKET] =
        {[STREAM_COMMAND] = websocket_exec, [STREAM_PORTS] = websocket_forward, [STREAM_LOG] = websocket_log},
};

static bool offered(const char *offer, const char *protocol)
{
    size_t len = strlen(protocol);
    for (const char *p = offer; *p;) {
        p += strspn(p, ", \t");
        size_t n = strcspn(p, ", \t");
        if (n == len && strncasecmp(p, protocol, n) == 0)
            return true;
        p += n;
    }
    return false;
}

const char *stream_negotiate(enum stream_protocol protocol, const char *offer, enum stream_use use)
{
    if (protocol == STREAM_WEBSOCKET && !*offer)
        return "";
    for (const char *const *name = supported[protocol][use]; *name; name++)
        if (offered(offer, *name))
            return *name;
    return NULL;
}

/* Splits "http://host:port/path". */
static bool parse_url(const char *url, char host[256], char port[8], const char **path)
{
    if (strncmp(url, "http://", 7) != 0)
        return false;
    url += 7;
    size_t n = strcspn(url, "/");
    const char *colon = memrchr(url, ':', n);
    *path = url[n] ? url + n : "/";
    size_t host_len = colon ? (size_t)(colon - url) : n;
    size_t port_len = colon ? n - host_len - 1 : 0;
    if (host_len == 0 || host_len >= 256 || port_len >= 8)
        return false;
    memcpy(host, url, host_len);
    host[host_len] = '\0';
    if (host[0] == '[' && host[host_len - 1] == ']') {
        memmove(host, host + 1, host_len - 2);
        host[host_len - 2] = '\0';
    }
    snprintf(port, 8, "%.*s", port_len ? (int)port_len : 2, port_len ? colon + 1 : "80");
    return true;
}

/* A runtime that closes its socket with input unread resets the connection, and loses the output that it has
 * not sent. So a command that may be given much input has a large buffer for its output. A terminal has none,
 * since all of it would still be shown after Ctrl-C. */
static int tcp_connect(const char *host, const char *port, bool has_bulk_input, struct err *err)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICSERV}, *list = NULL;
    if (getaddrinfo(host, port, &hints, &list) != 0)
        return err_set(err, ERR_UNAVAILABLE, "no address for %s", host);
    int fd = socket(list->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int one = 1;
    if (fd >= 0 && has_bulk_input)
        setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){OUTPUT_BUFFER}, sizeof(int));
    int rc = fd < 0 ? -1 : connect(fd, list->ai_addr, list->ai_addrlen);
    freeaddrinfo(list);
    if (rc != 0) {
        err_set_errno(err, "connect to %s:%s", host, port);
        if (fd >= 0)
            close(fd);
        return err->code;
    }
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));
    return fd;
}

/* Reads the head of the answer; what came behind it stays in answer. */
static int read_answer(int fd, struct buf *answer, struct err *err)
{
    char *end;
    while (!answer->data || !(end = strstr(answer->data, "\r\n\r\n"))) {
        buf_reserve(answer, 4096);
        ssize_t n = recv(fd, answer->data + answer->len, 4096, 0);
        if (n <= 0 || answer->len > 64 * 1024)
            return err_set(err, ERR_UNAVAILABLE, "the runtime's streaming server does not respond");
        answer->len += (size_t)n;
        answer->data[answer->len] = '\0';
    }
    int status = 0;
    if (sscanf(answer->data, "HTTP/1.%*d %d", &status) != 1 || status != 101) {
        *end = '\0';
        return err_set(err, ERR_UNAVAILABLE, "the runtime's streaming server refused: %.200s", answer->data);
    }
    buf_consume(answer, (size_t)(end + 4 - answer->data));
    return 0;
}

int stream__connect(const struct stream_request *stream, const char *url, const char *subprotocol,
                    struct buf *rest, struct err *err)
{
    char host[256], port[8];
    const char *path;
    struct buf request buf_auto = BUF_INIT;
    if (!parse_url(url, host, port, &path))
        return err_set(err, ERR_INVALID, "malformed address of a stream: %s", url);
    int fd = tcp_connect(host, port, url == stream->url && stream->stdin_ && !stream->tty, err);
    if (fd < 0)
        return fd;
    buf_printf(&request,
               "POST %s HTTP/1.1\r\nHost: %s:%s\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n"
               "X-Stream-Protocol-Version: %s\r\nContent-Length: 0\r\n\r\n",
               path, host, port, subprotocol);
    int rc = send(fd, request.data, request.len, MSG_NOSIGNAL) == (ssize_t)request.len
                 ? read_answer(fd, rest, err)
                 : err_set_errno(err, "send to %s:%s", host, port);
    if (rc == 0)
        return fd;
    close(fd);
    return rc;
}

/* The runtime closes its socket when a command has ended, with output still in it. Whatever is sent then
 * resets the connection, and that output is lost. */
static bool would_reset(int fd)
{
    int unread = 0;
    return ioctl(fd, FIONREAD, &unread) == 0 && unread && tcp_peer_has_closed(fd);
}

/* False: it takes no more. */
static bool flush(struct stream__end *end)
{
    if (end->out.len && would_reset(end->fd))
        return false;
    while (end->out.len > 0) {
        ssize_t n = send(end->fd, end->out.data, end->out.len, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return errno == EAGAIN || errno == EWOULDBLOCK;
        buf_consume(&end->out, (size_t)n);
    }
    return true;
}

/* A side that has broken has ended. */
static void take(struct stream__end *end)
{
    ssize_t n = recv(end->fd, end->in, STREAM_CHUNK, MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR))
        return;
    end->eof = n <= 0;
    end->got = n > 0 ? (size_t)n : 0;
}

void stream__end_init(struct stream__end *end, int fd)
{
    int buffer = 0;
    getsockopt(fd, SOL_SOCKET, SO_RCVBUF, &buffer, &(socklen_t){sizeof(buffer)});
    *end = (struct stream__end){
        .fd = fd, .in = mem_alloc(STREAM_CHUNK), .has_output_buffer = buffer == 2 * OUTPUT_BUFFER};
}

void stream__end_free(struct stream__end *end)
{
    buf_free(&end->out);
    free(end->in);
}

/* The kernel delays its ACKs while received data is unread, so the output would wait in the runtime's socket
 * instead of the large buffer. It does not delay them below the low-water mark, which is therefore raised
 * while the socket is not read. */
static void set_low_water_mark(struct stream__end *end)
{
    bool is_paused = end->has_output_buffer && !end->wanted;
    if (is_paused != end->is_paused)
        setsockopt(end->fd, SOL_SOCKET, SO_RCVLOWAT, &(int){is_paused ? OUTPUT_BUFFER : 1}, sizeof(int));
    end->is_paused = is_paused;
}

/* What to wait for. */
static struct pollfd prepare(struct stream__end *end)
{
    set_low_water_mark(end);
    end->got = 0;
    if (end->deaf)
        buf_clear(&end->out);
    int events =
        (end->wanted && !end->eof ? POLLIN : 0) | (end->out.len ? POLLOUT : 0) | (end->gone ? 0 : POLLRDHUP);
    /* Without any, a side that has ended would wake us without end. */
    return (struct pollfd){.fd = events ? end->fd : -1, .events = (short)events};
}

static int poll_a_while(struct pollfd *fds, size_t count, const atomic_bool *stop)
{
    int ready = 0;
    for (int ms = 0; !ready && ms < STALL_MS && !(stop && *stop); ms += LOOK_MS)
        ready = poll(fds, count, LOOK_MS);
    return ready;
}

bool stream__step(struct stream__end *ends, size_t count)
{
    struct pollfd fds[STREAM_ENDS_MAX];
    for (size_t i = 0; i < count; i++)
        fds[i] = prepare(&ends[i]);
    int ready = ends[0].gone ? poll_a_while(fds, count, ends[0].stop) : poll(fds, count, -1);
    if (ready <= 0)
        return ready < 0 && errno == EINTR;
    for (size_t i = 0; i < count; i++) {
        ends[i].gone = ends[i].gone || (fds[i].revents & (POLLRDHUP | POLLHUP | POLLERR));
        /* A full socket of a pair does not become writable when its other side is shut down. */
        if (ends[i].out.len && (fds[i].revents & (POLLOUT | POLLHUP | POLLERR)))
            ends[i].deaf = !flush(&ends[i]);
        if ((fds[i].revents & (POLLIN | POLLHUP | POLLERR)) && ends[i].wanted && !ends[i].eof)
            take(&ends[i]);
    }
    return true;
}

/* In our buffer and in the kernel's. */
static size_t unsent(const struct stream__end *end)
{
    int queued = 0;
    ioctl(end->fd, SIOCOUTQNSD, &queued);
    return end->out.len + (size_t)queued;
}

void stream__deliver(struct stream__end *runtime, const atomic_bool *stop)
{
    /* Output that comes to a closed socket costs what the kernel has not sent, so that is waited for, too. */
    setsockopt(runtime->fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){1}, sizeof(int));
    runtime->wanted = true;
    set_low_water_mark(runtime);
    int64_t moved_us = 0;
    for (size_t before = SIZE_MAX, left; (left = unsent(runtime)) > 0; before = left) {
        struct pollfd ready = {.fd = runtime->fd, .events = POLLIN | POLLOUT};
        if (left < before)
            moved_us = clock_mono_us();
        if (runtime->eof || (stop && *stop) || clock_mono_us() - moved_us > STALL_MS * INT64_C(1000))
            return;
        poll(&ready, 1, LOOK_MS);
        if (!flush(runtime))
            return;
        take(runtime); /* a program may read on only when it has written */
    }
}

/* Of these bytes only a close frame matters, which the reader notes. */
static void pass_over(struct websocket_reader *reader, const char *bytes, size_t len)
{
    enum websocket_opcode opcode;
    const char *data;
    int rc;
    websocket_reader_feed(reader, bytes, len);
    while ((rc = websocket_reader_next(reader, &opcode, &data, &len)) > 0)
        ;
    if (rc < 0) /* nothing of it can be read any more */
        buf_clear(&reader->in);
}

void stream__linger(struct stream__end *client, struct websocket_reader *reader)
{
    client->wanted = true; /* it may read only when it has said all */
    while (client->out.len > 0 && !client->deaf && stream__step(client, 1))
        if (reader)
            pass_over(reader, client->in, client->got);
}

/* Bytes that come to a closed connection reset it, and what was still on its way to the client is lost. So
 * the client ends it, when it has seen the end of the streams; only one that says nothing is not waited for.
 */
static void await_end(const struct stream_request *request, struct websocket_reader *reader)
{
    char bytes[4096];
    struct pollfd in = {.fd = request->client_fd, .events = POLLIN};
    while (!reader->closed && poll(&in, 1, SILENCE_MS) > 0) {
        ssize_t n = recv(in.fd, bytes, sizeof(bytes), 0);
        if (n <= 0)
            return;
        if (request->protocol == STREAM_WEBSOCKET)
            pass_over(reader, bytes, (size_t)n);
    }
}

/* What the runtime is to speak. It knows v4 and less; with less, a failure is told as a text. */
static const char *upstream_protocol(const struct stream_request *request)
{
    if (request->protocol == STREAM_SPDY)
        return request->subprotocol;
    if (request->use == STREAM_PORTS)
        return "portforward.k8s.io";
    bool status = !strncmp(request->subprotocol, "v5.", 3) || !strncmp(request->subprotocol, "v4.", 3);
    return status ? "v4.channel.k8s.io" : "v3.channel.k8s.io";
}

static void join(const struct stream_request *request, struct websocket_reader *reader)
{
    struct err err;
    struct buf rest buf_auto = BUF_INIT;
    struct stream__attachment *attachment = NULL;
    const char *protocol = upstream_protocol(request);
    int fd = request->stderr_url ? stream__attach(&attachment, request, protocol, &err)
                                 : stream__connect(request, request->url, protocol, &rest, &err);
    if (fd < 0) {
        log_warn("stream", "%s", err.message);
        return;
    }
    if (request->protocol == STREAM_SPDY)
        stream__relay(request, fd, &rest);
    else if (!strncmp(request->subprotocol, "SPDY", 4))
        stream__tunnel(request, reader, fd, &rest);
    else
        stream__translate(request, reader, fd, &rest);
    close(fd);
    stream__detach(attachment);
    await_end(request, reader);
}

void stream_serve(const struct stream_request *request)
{
    struct websocket_reader reader = {0};
    if (request->use == STREAM_LOG) {
        stream__send_log(request, &reader);
        await_end(request, &reader);
    } else {
        join(request, &reader);
    }
    websocket_reader_free(&reader);
}
