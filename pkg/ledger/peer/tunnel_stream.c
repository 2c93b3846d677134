/*
 * Connections to a node's API, multiplexed over the peer connection: each end has a socket whose bytes are
 * forwarded to the other. Flow control reads a socket only as far as the other end has buffer space, so a
 * stalled stream blocks nothing else.
 */
#include "peer/peer_internal.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/rand.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

#define STREAMS_MAX 128 /* with one peer */

struct stream {
    struct net_source source;
    struct stream *next;
    struct conn *conn;
    uint64_t id;
    size_t sent;        /* without a credit for it yet */
    size_t delivered;   /* the same the other way */
    struct buf waiting; /* for the socket */
    bool read_all;      /* of the socket, as far as anybody wants it */
    bool got_all;       /* of the other end */
    bool broken;        /* the socket takes no more; why, it may still have to say */
};

static void say(struct conn *conn, uint64_t id, enum tunnel_type type)
{
    tunnel_send(conn, &(struct tunnel_frame){.type = type, .stream = id});
}

static struct stream **find(struct conn *conn, uint64_t id)
{
    struct stream **at = &conn->streams;
    while (*at && (*at)->id != id)
        at = &(*at)->next;
    return at;
}

static void stream_free(struct stream *s)
{
    s->conn->stream_count--;
    if (s->conn->relay)
        s->conn->relay->used_us = clock_mono_us();
    net_unwatch(s->conn->peers, &s->source);
    close(s->source.fd);
    buf_free(&s->waiting);
    free(s);
}

static void write_socket(struct stream *s)
{
    while (s->waiting.len && !s->broken) {
        ssize_t n = send(s->source.fd, s->waiting.data, s->waiting.len, MSG_NOSIGNAL);
        if (n < 0) {
            s->broken = errno != EAGAIN;
            break;
        }
        buf_consume(&s->waiting, (size_t)n);
        s->delivered += (size_t)n;
    }
    for (; s->delivered >= TUNNEL_CREDIT_SIZE; s->delivered -= TUNNEL_CREDIT_SIZE)
        say(s->conn, s->id, TUNNEL_CREDIT);
    if (s->got_all && !s->waiting.len && !s->broken) {
        shutdown(s->source.fd, SHUT_WR);
        s->broken = true;
    }
}

static void read_socket(struct stream *s)
{
    uint8_t bytes[TUNNEL_PAYLOAD_MAX];
    while (!s->read_all && s->sent + sizeof(bytes) <= TUNNEL_WINDOW) {
        ssize_t n = recv(s->source.fd, bytes, sizeof(bytes), 0);
        if (n < 0 && errno == EAGAIN)
            return;
        size_t len = n > 0 ? (size_t)n : 0;
        s->read_all = !len;
        s->sent += len;
        tunnel_send(s->conn,
                    &(struct tunnel_frame){
                        .type = len ? TUNNEL_DATA : TUNNEL_END, .stream = s->id, .bytes = bytes, .len = len});
    }
}

/* Does all that can be done now, which may be the stream's end. */
static void pump(struct net_source *source)
{
    struct stream *s = (struct stream *)source;
    write_socket(s);
    read_socket(s);
    if (!s->read_all || !s->broken)
        return;
    say(s->conn, s->id, TUNNEL_CLOSE);
    *find(s->conn, s->id) = s->next;
    stream_free(s);
}

/* Takes the socket, also when it fails. */
static bool stream_add(struct conn *conn, uint64_t id, int fd)
{
    struct stream *s = mem_alloc(sizeof(*s));
    *s = (struct stream){.source = {fd, pump}, .next = conn->streams, .conn = conn, .id = id};
    if (++conn->stream_count <= STREAMS_MAX &&
        net_watch(conn->peers, &s->source, EPOLLIN | EPOLLOUT | EPOLLET)) {
        conn->streams = s;
        if (!conn->relay)
            overlay_demand(conn->peers, conn->key);
        return true;
    }
    peers_warn(conn->peers, "too many connections in the tunnel to %s: one is closed",
               contact_label(conn->contact));
    stream_free(s);
    return false;
}

void stream_open_on(struct conn *conn, int fd)
{
    uint64_t id;
    rand_bytes(&id, sizeof(id));
    if (stream_add(conn, id, fd))
        say(conn, id, TUNNEL_OPEN);
}

void stream_open(struct peers *peers, const char *node, int fd)
{
    struct conn *conn = tunnel_to(peers, node);
    if (conn)
        stream_open_on(conn, fd);
    else
        overlay_await_stream(peers, node, fd);
}

/* The one place that a stream can lead to. */
static int connect_to_api(const struct address *api)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    mem_auto char *port = mem_printf("%d", api->port);
    struct addrinfo *to;
    if (getaddrinfo(api->host, port, &hints, &to))
        return -1;
    int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd >= 0 && (setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)) ||
                    (connect(fd, to->ai_addr, to->ai_addrlen) && errno != EINPROGRESS))) {
        close(fd);
        fd = -1;
    }
    freeaddrinfo(to);
    return fd;
}

/* False: it is against the rules. */
static bool take(struct stream *s, const struct tunnel_frame *frame)
{
    switch (frame->type) {
    case TUNNEL_DATA:
        buf_append(&s->waiting, frame->bytes, frame->len);
        return s->waiting.len + s->delivered <= TUNNEL_WINDOW;
    case TUNNEL_CREDIT:
        return !__builtin_sub_overflow(s->sent, TUNNEL_CREDIT_SIZE, &s->sent);
    case TUNNEL_END:
    case TUNNEL_CLOSE:
        s->got_all = true;
        s->read_all |= frame->type == TUNNEL_CLOSE;
        return true;
    default:
        return false;
    }
}

void stream_received(struct conn *conn, const struct tunnel_frame *frame)
{
    struct stream *s = *find(conn, frame->stream);
    if (s && take(s, frame)) {
        pump(&s->source);
    } else if (s) {
        conn_fault(conn, "it violates the stream protocol");
    } else if (frame->type == TUNNEL_OPEN) {
        int fd = connect_to_api(&conn->peers->api);
        if (fd < 0 || !stream_add(conn, frame->stream, fd))
            say(conn, frame->stream, TUNNEL_CLOSE);
    }
}

void streams_end(struct conn *conn)
{
    for (struct stream *s = conn->streams, *next; s; s = next) {
        next = s->next;
        stream_free(s);
    }
    conn->streams = NULL;
}
