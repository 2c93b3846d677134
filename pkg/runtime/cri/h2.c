/* See h2.h. */
#include "cri/h2.h"

#include "base/clock.h"
#include "base/mem.h"

#include <assert.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define WINDOW (1 << 20)
#define HEADERS_MAX 16

struct h2 {
    int fd;
    char *authority;
    nghttp2_session *session;
    int failure;                /* errno of the socket; 0: none */
    const struct h2_post *post; /* NULL: its stream is closed */
    int32_t stream;
    size_t sent; /* of its body */
    bool ended;
    uint32_t reset; /* why its stream was closed, in HTTP/2's terms */
};

/* ---- the socket ---- */

static int dial(const struct sockaddr *address, socklen_t len)
{
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0 || connect(fd, address, len) == 0 || errno == EINPROGRESS)
        return fd;
    int why = errno;
    close(fd);
    errno = why;
    return -1;
}

static int dial_path(const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    if (snprintf(address.sun_path, sizeof(address.sun_path), "%s", path) < (int)sizeof(address.sun_path))
        return dial((struct sockaddr *)&address, sizeof(address));
    errno = ENAMETOOLONG;
    return -1;
}

static int dial_port(const char *address)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM};
    const char *colon = strrchr(address, ':');
    size_t bracket = *address == '[';
    struct addrinfo *found;
    mem_auto char *host =
        colon ? mem_strndup(address + bracket, (size_t)(colon - address) - 2 * bracket) : NULL;
    if (!host || getaddrinfo(host, colon + 1, &hints, &found) != 0) {
        errno = EINVAL;
        return -1;
    }
    int fd = dial(found->ai_addr, found->ai_addrlen);
    if (fd >= 0)
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    freeaddrinfo(found);
    return fd;
}

/* What nghttp2 wants to hear of a send or recv. */
static ssize_t outcome(struct h2 *h2, ssize_t n)
{
    if (n > 0)
        return n;
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return NGHTTP2_ERR_WOULDBLOCK;
    h2->failure = n < 0 && errno != EPIPE ? errno : ECONNRESET;
    return NGHTTP2_ERR_CALLBACK_FAILURE;
}

/* ---- nghttp2's calls ---- */

static ssize_t on_send(nghttp2_session *session, const uint8_t *data, size_t len, int flags, void *arg)
{
    (void)session, (void)flags;
    struct h2 *h2 = arg;
    return outcome(h2, send(h2->fd, data, len, MSG_NOSIGNAL));
}

static ssize_t give_body(nghttp2_session *session, int32_t stream, uint8_t *out, size_t room, uint32_t *flags,
                         nghttp2_data_source *source, void *arg)
{
    (void)session, (void)stream, (void)source;
    struct h2 *h2 = arg;
    size_t left = h2->post->len - h2->sent, len = room < left ? room : left;
    memcpy(out, (const uint8_t *)h2->post->body + h2->sent, len);
    h2->sent += len;
    if (len == left)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)len;
}

static bool is_awaited(const struct h2 *h2, int32_t stream)
{
    return h2->post && stream == h2->stream;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_len, const uint8_t *value, size_t value_len, uint8_t flags, void *arg)
{
    (void)session, (void)name_len, (void)value_len, (void)flags;
    const struct h2 *h2 = arg;
    if (is_awaited(h2, frame->hd.stream_id))
        h2->post->on_header(h2->post->arg, (const char *)name, (const char *)value);
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream, const uint8_t *data, size_t len,
                   void *arg)
{
    (void)session, (void)flags;
    const struct h2 *h2 = arg;
    if (is_awaited(h2, stream))
        h2->post->on_body(h2->post->arg, data, len);
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *arg)
{
    (void)session;
    struct h2 *h2 = arg;
    bool of_answer = frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA;
    if (is_awaited(h2, frame->hd.stream_id) && of_answer && frame->hd.flags & NGHTTP2_FLAG_END_STREAM)
        h2->ended = true;
    return 0;
}

static int on_close(nghttp2_session *session, int32_t stream, uint32_t why, void *arg)
{
    (void)session;
    struct h2 *h2 = arg;
    if (is_awaited(h2, stream)) {
        h2->post = NULL;
        h2->reset = why;
    }
    return 0;
}

static void start_session(struct h2 *h2)
{
    const nghttp2_settings_entry settings[] = {{NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
                                               {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, WINDOW}};
    nghttp2_session_callbacks *calls;
    if (nghttp2_session_callbacks_new(&calls))
        abort(); /* no memory */
    nghttp2_session_callbacks_set_send_callback(calls, on_send);
    nghttp2_session_callbacks_set_on_header_callback(calls, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(calls, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(calls, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(calls, on_close);
    if (nghttp2_session_client_new(&h2->session, calls, h2))
        abort();
    nghttp2_session_callbacks_del(calls);
    nghttp2_submit_settings(h2->session, NGHTTP2_FLAG_NONE, settings, sizeof(settings) / sizeof(*settings));
    nghttp2_session_set_local_window_size(h2->session, NGHTTP2_FLAG_NONE, 0, WINDOW);
}

/* ---- the connection ---- */

int h2_open(struct h2 **out, const char *address, struct err *err)
{
    bool local = *address == '/';
    int fd = local ? dial_path(address) : dial_port(address);
    if (fd < 0)
        return err_set(err, ERR_UNAVAILABLE, "connect to %s: %s", address, strerror(errno));
    *out = mem_alloc(sizeof(**out));
    **out = (struct h2){.fd = fd, .authority = mem_strdup(local ? "localhost" : address)};
    start_session(*out);
    return 0;
}

void h2_close(struct h2 *h2)
{
    nghttp2_session_del(h2->session);
    close(h2->fd);
    free(h2->authority);
    free(h2);
}

void h2_interrupt(struct h2 *h2)
{
    shutdown(h2->fd, SHUT_RDWR);
}

/* One piece, so that a server that sends without end keeps nobody from looking at the clock. Returns its
 * length, or an error of nghttp2. */
static ssize_t receive(struct h2 *h2)
{
    uint8_t bytes[16384];
    ssize_t n = outcome(h2, recv(h2->fd, bytes, sizeof(bytes), 0));
    return n < 0 ? n : nghttp2_session_mem_recv(h2->session, bytes, (size_t)n);
}

bool h2_is_ready(struct h2 *h2)
{
    if (h2->post)
        return false;
    ssize_t n = receive(h2); /* pings, or a farewell */
    if (n > 0)
        n = receive(h2);
    return n == NGHTTP2_ERR_WOULDBLOCK && nghttp2_session_check_request_allowed(h2->session);
}

void h2_begin(struct h2 *h2, const struct h2_post *post)
{
    const char *const first[] = {":method",     "POST",  ":scheme",  "http", ":authority",
                                 h2->authority, ":path", post->path, NULL};
    const char *const *lists[] = {first, post->headers};
    nghttp2_nv headers[HEADERS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
        for (const char *const *at = lists[i]; *at; at += 2) {
            assert(count < HEADERS_MAX);
            headers[count++] = (nghttp2_nv){(uint8_t *)at[0], (uint8_t *)at[1], strlen(at[0]), strlen(at[1]),
                                            NGHTTP2_NV_FLAG_NONE};
        }
    }
    h2->post = post;
    h2->sent = 0;
    h2->ended = false;
    h2->stream = nghttp2_submit_request(h2->session, NULL, headers, count,
                                        &(nghttp2_data_provider){.read_callback = give_body}, NULL);
    assert(h2->stream > 0);
}

int h2_advance(struct h2 *h2, int64_t until_us, struct err *err)
{
    /* Where the other side has left, its answer may still be there to be read. */
    bool can_send = nghttp2_session_send(h2->session) == 0;
    if (!nghttp2_session_want_read(h2->session))
        return err_set(err, ERR_UNAVAILABLE, "the other side does not continue with HTTP/2");
    struct pollfd p = {h2->fd, POLLIN | (nghttp2_session_want_write(h2->session) ? POLLOUT : 0), 0};
    int64_t left_us = until_us - clock_mono_us();
    if (can_send && poll(&p, 1, left_us > 0 ? (int)((left_us + 999) / 1000) : 0) <= 0)
        return 0;
    int send_failure = h2->failure;
    ssize_t n = receive(h2);
    if (h2->ended || (h2->post && (n > 0 || (can_send && n == NGHTTP2_ERR_WOULDBLOCK))))
        return 0;
    if (!h2->post)
        return err_set(err, ERR_UNAVAILABLE, "the request was dropped: %s",
                       nghttp2_http2_strerror(h2->reset));
    return err_set(err, ERR_UNAVAILABLE, "%s",
                   h2->failure ? strerror(send_failure ?: h2->failure) : nghttp2_strerror((int)n));
}

bool h2_has_ended(const struct h2 *h2)
{
    return h2->ended;
}
