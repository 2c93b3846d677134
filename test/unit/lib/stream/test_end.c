/* The end of a command's stream, with a runtime that closes its socket while output is still in it. */
#include "unit.h"

#include "base/clock.h"
#include "stream/stream.h"

#include <arpa/inet.h>
#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#define FRAME_HEAD 8
#define PAYLOAD 32768
#define OUTPUT_BYTE 'o'
#define FULL_MS 300 /* after which a socket that takes nothing counts as full */
#define FDS_MAX 64
#define PATIENCE_US 20000000

struct session {
    struct stream_request request;
    pthread_t thread;
    int client, runtime;
    char url[64];
};

static void *serve(void *arg)
{
    struct session *s = arg;
    stream_serve(&s->request);
    close(s->request.client_fd);
    return NULL;
}

static void session_begin(struct session *s, enum stream_protocol protocol, const char *subprotocol)
{
    static const char upgrade[] = "HTTP/1.1 101 Switching Protocols\r\n\r\n";
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    int pair[2], listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char request[4096];
    assert_int_equal(bind(listener, (struct sockaddr *)&address, len), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&address, &len), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair), 0);
    snprintf(s->url, sizeof(s->url), "http://127.0.0.1:%d/", ntohs(address.sin_port));
    s->client = pair[0];
    s->request = (struct stream_request){.protocol = protocol,
                                         .subprotocol = subprotocol,
                                         .url = s->url,
                                         .stdin_ = true,
                                         .stdout_ = true,
                                         .client_fd = pair[1]};
    assert_int_equal(pthread_create(&s->thread, NULL, serve, s), 0);
    s->runtime = accept(listener, NULL, NULL);
    close(listener);
    assert_true(recv(s->runtime, request, sizeof(request), 0) > 0);
    assert_int_equal(send(s->runtime, upgrade, strlen(upgrade), 0), strlen(upgrade));
    if (protocol == STREAM_WEBSOCKET) /* its streams */
        assert_true(recv(s->runtime, request, sizeof(request), 0) > 0);
}

static void session_end(struct session *s)
{
    close(s->client);
    pthread_join(s->thread, NULL);
}

/* Writes to the third stream, which is stdout, until all buffers are full. Returns the output in whole
 * frames. */
static size_t fill_and_close(int runtime)
{
    uint8_t frame[FRAME_HEAD + PAYLOAD] = {0, 0, 0, 5, 0, 0, PAYLOAD >> 8, 0};
    size_t sent = 0;
    memset(frame + FRAME_HEAD, OUTPUT_BYTE, PAYLOAD);
    while (poll(&(struct pollfd){.fd = runtime, .events = POLLOUT}, 1, FULL_MS) > 0) {
        size_t at = sent % sizeof(frame);
        ssize_t n = send(runtime, frame + at, sizeof(frame) - at, MSG_DONTWAIT);
        assert_true(n > 0);
        sent += (size_t)n;
    }
    close(runtime);
    return sent / sizeof(frame) * PAYLOAD;
}

static void expect_output(struct session *s, size_t sent)
{
    char bytes[65536];
    size_t received = 0;
    for (ssize_t n = 1; n > 0 && received < sent;) {
        n = recv(s->client, bytes, sizeof(bytes), 0);
        for (ssize_t i = 0; i < n; i++)
            received += bytes[i] == OUTPUT_BYTE;
    }
    session_end(s);
    assert_in_range(received, sent, SIZE_MAX);
}

/* Sends the input, and reads only when that has been taken. */
static void expect_all_output(enum stream_protocol protocol, const char *subprotocol, const char *input,
                              size_t len)
{
    struct session s;
    session_begin(&s, protocol, subprotocol);
    size_t sent = fill_and_close(s.runtime);
    assert_int_equal(send(s.client, input, len, 0), len);
    for (int untaken = 1; untaken; usleep(1000))
        assert_int_equal(ioctl(s.client, SIOCOUTQ, &untaken), 0);
    expect_output(&s, sent);
}

static void test_late_input_over_spdy(void **state)
{
    (void)state;
    expect_all_output(STREAM_SPDY, "v4.channel.k8s.io", "\0\0\0\3\0\0\0\1x", 9);
}

static void test_late_input_over_websocket(void **state)
{
    (void)state;
    expect_all_output(STREAM_WEBSOCKET, "v5.channel.k8s.io", "\x82\x82\0\0\0\0\0x", 8);
}

/* Returns the output. */
static size_t write_frames(int runtime, size_t count)
{
    uint8_t frame[FRAME_HEAD + PAYLOAD] = {0, 0, 0, 5, 0, 0, PAYLOAD >> 8, 0};
    memset(frame + FRAME_HEAD, OUTPUT_BYTE, PAYLOAD);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(send(runtime, frame, sizeof(frame), 0), sizeof(frame));
    return count * PAYLOAD;
}

/* The node's socket is in this process, and the only one whose low-water mark is ever raised. */
static bool has_paused(void)
{
    int mark = 1;
    for (int fd = 0; fd < FDS_MAX && mark == 1; fd++)
        getsockopt(fd, SOL_SOCKET, SO_RCVLOWAT, &mark, &(socklen_t){sizeof(mark)});
    return mark > 1;
}

/* The node reads no more output, because its client does not. What the runtime writes then has to leave the
 * runtime's socket without delay, since a close with unread input discards the rest. */
static void test_unread_input_with_a_slow_client(void **state)
{
    (void)state;
    static const char input[] = "\0\0\0\3\0\0\0\1x";
    struct session s;
    if (geteuid() != 0) /* the large buffer needs CAP_NET_ADMIN */
        skip();
    session_begin(&s, STREAM_SPDY, "v4.channel.k8s.io");
    setsockopt(s.runtime, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    assert_int_equal(send(s.client, input, sizeof(input) - 1, 0), sizeof(input) - 1);
    assert_int_equal(poll(&(struct pollfd){.fd = s.runtime, .events = POLLIN}, 1, -1), 1);
    size_t sent = write_frames(s.runtime, 48);
    for (int64_t until_us = clock_mono_us() + PATIENCE_US; !has_paused() && clock_mono_us() < until_us;)
        usleep(1000);
    sent += write_frames(s.runtime, 144);
    close(s.runtime);
    expect_output(&s, sent);
}

/* kubectl gives up after a minute without a pong. On a slow link, the answer to a ping can wait longer than
 * that behind the output. */
static void test_output_over_websocket_has_pongs_in_it(void **state)
{
    (void)state;
    static const uint8_t pong = 0x8a; /* no other byte of these frames has that value */
    struct session s;
    uint8_t bytes[4096];
    size_t received = 0, since_pong = 0, longest = 0;
    session_begin(&s, STREAM_WEBSOCKET, "v5.channel.k8s.io");
    size_t sent = write_frames(s.runtime, 16);
    for (ssize_t n = 1; n > 0 && received < sent;) {
        n = recv(s.client, bytes, sizeof(bytes), 0);
        for (ssize_t i = 0; i < n; i++) {
            received += bytes[i] == OUTPUT_BYTE;
            since_pong = bytes[i] == pong ? 0 : since_pong + 1;
            longest = MAX(longest, since_pong);
        }
    }
    close(s.runtime);
    session_end(&s);
    assert_int_equal(received, sent);
    assert_in_range(longest, 0, 4 * PAYLOAD);
}

/* It would wait for the end of its streams, and the node for the end of its pings. */
static void test_a_spdy_client_learns_of_a_broken_connection(void **state)
{
    (void)state;
    static const char ping[] = "\x80\3\0\6\0\0\0\4\0\0\0\1";
    struct session s;
    bool has_ended = false;
    session_begin(&s, STREAM_SPDY, "v4.channel.k8s.io");
    close(s.runtime);
    for (int64_t until_us = clock_mono_us() + PATIENCE_US; !has_ended && clock_mono_us() < until_us;) {
        send(s.client, ping, sizeof(ping) - 1, MSG_NOSIGNAL);
        has_ended = poll(&(struct pollfd){.fd = s.client, .events = POLLRDHUP}, 1, 100) > 0;
    }
    session_end(&s);
    assert_true(has_ended);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_late_input_over_spdy),
    cmocka_unit_test(test_late_input_over_websocket),
    cmocka_unit_test(test_unread_input_with_a_slow_client),
    cmocka_unit_test(test_output_over_websocket_has_pongs_in_it),
    cmocka_unit_test(test_a_spdy_client_learns_of_a_broken_connection),
};
UNIT_MAIN(tests)
