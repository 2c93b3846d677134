/* See grpc_server.h. */
#include "cri/grpc_server.h"

#include "base/buf.h"
#include "base/clock.h"
#include "cri/grpc.h"

#include <arpa/inet.h>
#include <errno.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define PATIENCE_US INT64_C(10000000)
#define REQUEST_MAX 16384
#define PREFIX_SIZE 5 /* of a message: a flag and its length */

#define HEADER(name, value)                                                                      \
    {                                                                                            \
        (uint8_t *)(name), (uint8_t *)(value), strlen(name), strlen(value), NGHTTP2_NV_FLAG_NONE \
    }

struct connection {
    const struct grpc_server *server;
    int32_t stream; /* of the call; 0: none yet */
    const struct grpc_server_method *method;
    struct buf request, answer;
    size_t sent; /* of the answer */
};

static int open_socket(struct sockaddr_un *address, const char *path)
{
    *address = (struct sockaddr_un){.sun_family = AF_UNIX};
    if (snprintf(address->sun_path, sizeof(address->sun_path), "%s", path) < (int)sizeof(address->sun_path))
        return socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    errno = ENAMETOOLONG;
    return -1;
}

bool grpc_server_is_at(const char *path)
{
    struct sockaddr_un address;
    int fd = open_socket(&address, path);
    bool there = fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0;
    if (fd >= 0)
        close(fd);
    return there;
}

int grpc_server_listen(int *fd, const char *path, struct err *err)
{
    struct sockaddr_un address;
    *fd = open_socket(&address, path);
    if (*fd >= 0 && bind(*fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
        listen(*fd, SOMAXCONN) == 0)
        return 0;
    int rc = err_set_errno(err, "listen at %s", path);
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
    return rc;
}

/* ---- the answer ---- */

static ssize_t give_answer(nghttp2_session *session, int32_t stream, uint8_t *out, size_t room,
                           uint32_t *flags, nghttp2_data_source *source, void *arg)
{
    (void)source;
    struct connection *c = arg;
    const nghttp2_nv trailer = HEADER("grpc-status", "0");
    size_t left = c->answer.len - c->sent, len = room < left ? room : left;
    memcpy(out, c->answer.data + c->sent, len);
    c->sent += len;
    if (len == left) {
        *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
        nghttp2_submit_trailer(session, stream, &trailer, 1);
    }
    return (ssize_t)len;
}

static int call(struct connection *c, struct err *err)
{
    long len = grpc_frame_length(c->request.data, c->request.len);
    if (!c->method->path)
        return err_set(err, ERR_METHOD, "the method is not served");
    if (len < PREFIX_SIZE)
        return err_set(err, ERR_INVALID, "malformed request");
    buf_append(&c->answer, (char[PREFIX_SIZE]){0}, PREFIX_SIZE);
    int rc = c->method->fn(&(struct grpc_served){c->server->arg, c->request.data + PREFIX_SIZE,
                                                 (size_t)len - PREFIX_SIZE, &c->answer, err});
    uint32_t size = htonl((uint32_t)(c->answer.len - PREFIX_SIZE));
    memcpy(c->answer.data + 1, &size, sizeof(size));
    return rc;
}

/* An error is one block of headers: UNIMPLEMENTED or INVALID_ARGUMENT. */
static int answer(nghttp2_session *session, struct connection *c)
{
    struct err err = {0};
    buf_auto struct buf message = BUF_INIT;
    int rc = call(c, &err);
    for (const unsigned char *p = (const unsigned char *)err.message; *p; p++)
        buf_printf(&message, *p < ' ' || *p > '~' || *p == '%' ? "%%%02X" : "%c", *p);
    const char *status = rc == ERR_METHOD ? "12" : "3";
    const nghttp2_nv headers[] = {HEADER(":status", "200"), HEADER("content-type", "application/grpc"),
                                  HEADER("grpc-status", status), HEADER("grpc-message", buf_str(&message))};
    const nghttp2_data_provider body = {.read_callback = give_answer};
    nghttp2_submit_goaway(session, NGHTTP2_FLAG_NONE, c->stream, NGHTTP2_NO_ERROR, NULL, 0);
    return nghttp2_submit_response(session, c->stream, headers, rc ? 4 : 2, rc ? NULL : &body);
}

/* ---- the request ---- */

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags, void *arg)
{
    (void)session, (void)name_len, (void)value_len, (void)flags;
    struct connection *c = arg;
    if (!c->stream && !strcmp((const char *)name, ":path")) {
        c->stream = frame->hd.stream_id;
        while (c->method->path && strcmp((const char *)value, c->method->path) != 0)
            c->method++;
    }
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data, size_t len,
                   void *arg)
{
    (void)session, (void)flags;
    struct connection *c = arg;
    if (stream == c->stream && c->request.len < REQUEST_MAX)
        buf_append(&c->request, data, len);
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    struct connection *c = arg;
    bool ends = (frame->hd.type == NGHTTP2_DATA || frame->hd.type == NGHTTP2_HEADERS) &&
                frame->hd.flags & NGHTTP2_FLAG_END_STREAM;
    return ends && frame->hd.stream_id == c->stream ? answer(session, c) : 0;
}

static nghttp2_session *session_new(struct connection *c)
{
    nghttp2_session_callbacks *callbacks;
    nghttp2_session *session = NULL;
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        return NULL;
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    if (nghttp2_session_server_new(&session, callbacks, c) == 0)
        nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, NULL, 0);
    nghttp2_session_callbacks_del(callbacks);
    return session;
}

/* What is said of all pods of a node fits into the socket. */
static bool flush(nghttp2_session *session, int fd)
{
    const uint8_t *data;
    ssize_t len;
    while ((len = nghttp2_session_mem_send(session, &data)) > 0)
        if (send(fd, data, (size_t)len, MSG_NOSIGNAL | MSG_DONTWAIT) != len)
            return false;
    return len == 0;
}

/* The client hangs up first: one whose last write fails may not read the answer any more. */
void grpc_server_serve(const struct grpc_server *server, int fd)
{
    struct connection c = {.server = server, .method = server->methods};
    struct pollfd fds[] = {{fd, POLLIN, 0}, {server->cancel_fd, POLLIN, 0}};
    nghttp2_session *session = session_new(&c);
    int64_t deadline_us = clock_mono_us() + PATIENCE_US;
    while (session && flush(session, fd)) {
        uint8_t data[4096];
        int64_t left_ms = (deadline_us - clock_mono_us()) / 1000;
        if (!nghttp2_session_want_read(session))
            shutdown(fd, SHUT_WR);
        if (left_ms <= 0 || poll(fds, 2, (int)left_ms) <= 0 || fds[1].revents)
            break;
        ssize_t len = recv(fd, data, sizeof(data), MSG_DONTWAIT);
        if (len <= 0 || nghttp2_session_mem_recv(session, data, (size_t)len) < 0)
            break;
    }
    nghttp2_session_del(session);
    buf_free(&c.request);
    buf_free(&c.answer);
}
