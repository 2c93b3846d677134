/*
 * DNS queries over TCP: each message has a length prefix. A client may pipeline several queries, whose
 * answers come in any order (RFC 7766).
 */
#include "dns/dns_internal.h"

#include "base/clock.h"
#include "base/mem.h"

#include <errno.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define IDLE_US 10000000LL
#define HELD_MAX 16 /* questions of a connection that wait; more stay in the socket */
#define UNSENT_MAX                                                                                    \
    65536          /* bytes that the client does not take; then its questions stay in the socket, too \
                    */
#define TURN_MAX 4 /* questions of a connection in a row; then other clients are served */
#define QUESTION_MAX 4096
#define LENGTH_SIZE 2

struct dns_connection {
    struct loop_source source; /* first: callbacks get it */
    struct dns_server *dns;
    union dns_socket_address address;
    struct buf in, out;
    int held;    /* questions that wait for their answers */
    bool ended;  /* the client sends nothing more */
    bool taking; /* its questions are being looked at */
};

static bool is_full(const struct dns_connection *c)
{
    return c->held >= HELD_MAX || c->out.len >= UNSENT_MAX;
}

static size_t next_length(const struct dns_connection *c)
{
    const uint8_t *b = (const uint8_t *)c->in.data;
    return (size_t)(b[0] << 8 | b[1]);
}

/* Whether the next question is whole or too long, and there is room for its answer. */
static bool can_take(const struct dns_connection *c)
{
    return c->source.fd >= 0 && !is_full(c) && c->in.len >= LENGTH_SIZE &&
           (next_length(c) > QUESTION_MAX || c->in.len >= LENGTH_SIZE + next_length(c));
}

static bool can_receive(const struct dns_connection *c)
{
    return c->source.fd >= 0 && !c->ended && !is_full(c) && !can_take(c);
}

static void close_connection(struct dns_connection *c)
{
    if (c->source.fd >= 0)
        loop_remove(&c->dns->loop, &c->source);
}

/* After anything has happened: waits for what is to come, or forgets the connection. */
static void settle(struct dns_connection *c)
{
    if (c->ended && !c->held && !c->out.len)
        close_connection(c);
    if (c->source.fd >= 0) {
        loop_expect(&c->dns->loop, &c->source,
                    (can_receive(c) ? EPOLLIN : 0) | (c->out.len || can_take(c) ? EPOLLOUT : 0));
    } else if (!c->held && !c->taking) {
        c->dns->connections--;
        buf_free(&c->in);
        buf_free(&c->out);
        free(c);
    }
}

static void flush(struct dns_connection *c)
{
    while (c->out.len && c->source.fd >= 0) {
        ssize_t n = send(c->source.fd, c->out.data, c->out.len, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n < 0 && errno == EAGAIN)
            return;
        if (n < 0) {
            close_connection(c);
            return;
        }
        buf_consume(&c->out, (size_t)n);
        c->source.due_us = clock_mono_us() + IDLE_US;
    }
}

/* Answers the questions that are whole. An answer that comes at once leads here again, with nothing to do. */
static void take_questions(struct dns_connection *c)
{
    if (c->taking)
        return;
    c->taking = true;
    for (int taken = 0; taken < TURN_MAX && can_take(c); taken++) {
        size_t len = next_length(c);
        struct dns_client client = {.connection = c, .address = c->address};
        if (len > QUESTION_MAX) {
            close_connection(c);
        } else {
            dns_request(c->dns, &client, c->in.data + LENGTH_SIZE, len);
            buf_consume(&c->in, LENGTH_SIZE + len);
        }
    }
    c->taking = false;
}

static void receive(struct dns_connection *c)
{
    buf_reserve(&c->in, QUESTION_MAX);
    ssize_t n = recv(c->source.fd, c->in.data + c->in.len, QUESTION_MAX, MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    if (n < 0) {
        close_connection(c);
        return;
    }
    c->ended = n == 0;
    c->in.len += (size_t)n;
    c->source.due_us = clock_mono_us() + IDLE_US;
}

static void connection_ready(struct loop_source *source)
{
    struct dns_connection *c = (struct dns_connection *)source;
    if ((c->ended || is_full(c)) && !c->out.len)
        close_connection(c); /* nothing was waited for, so the client is gone */
    flush(c);
    if (can_receive(c))
        receive(c);
    take_questions(c);
    settle(c);
}

static void connection_expired(struct loop_source *source)
{
    struct dns_connection *c = (struct dns_connection *)source;
    close_connection(c);
    settle(c);
}

void dns_stream_ready(struct loop_source *source)
{
    struct dns_server *dns =
        (struct dns_server *)(void *)((char *)source - offsetof(struct dns_server, streams));
    union dns_socket_address address = {.six.sin6_port = 0};
    socklen_t size = sizeof(address);
    int fd = accept4(source->fd, &address.any, &size, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd >= 0 && dns->connections >= DNS_CONNECTIONS_MAX)
        close(fd);
    else if (fd >= 0) {
        struct dns_connection *c = mem_zalloc(sizeof(*c));
        c->dns = dns;
        c->address = address;
        c->source = (struct loop_source){
            .ready = connection_ready, .expired = connection_expired, .due_us = clock_mono_us() + IDLE_US};
        dns->connections++;
        loop_add(&dns->loop, &c->source, fd, EPOLLIN);
    }
}

void dns_stream_hold(struct dns_connection *c)
{
    c->held++;
}

void dns_stream_send(struct dns_connection *c, const struct buf *bytes)
{
    const char length[LENGTH_SIZE] = {(char)(bytes->len >> 8), (char)bytes->len};
    buf_append(&c->out, length, sizeof(length));
    buf_append(&c->out, bytes->data, bytes->len);
    flush(c);
    c->held--;
    take_questions(c);
    settle(c);
}
