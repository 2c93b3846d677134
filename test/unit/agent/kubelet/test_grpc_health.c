/* gRPC probes, asked of a server that says what a test wants it to say. */
#include "unit.h"

#include "codec/json.h"
#include "kubelet/container/grpc_health.h"

#include <arpa/inet.h>
#include <pthread.h>
#include <signal.h>
#include <sys/socket.h>
#include <unistd.h>

/* One answer of an HTTP/2 server to one request. */
struct server {
    int fd, port;
    pthread_t thread;
    char grpc_status; /* '0': OK */
    char health;      /* a ServingStatus */
    bool hangs;       /* it does not answer */
    atomic_bool asked;
};

enum { FRAME_DATA = 0, FRAME_HEADERS = 1, FRAME_SETTINGS = 4, END_STREAM = 1, ACK = 1, END_HEADERS = 4 };

static void put_frame(struct buf *out, int type, int flags, int stream, const void *payload, size_t len)
{
    const char head[9] = {0, 0, (char)len, (char)type, (char)flags, 0, 0, 0, (char)stream};
    buf_append(out, head, sizeof(head));
    buf_append(out, payload, len);
}

/* A header that is in no table (HPACK, RFC 7541 section 6.2.2). */
static void put_header(struct buf *out, const char *name, const char *value)
{
    buf_putc(out, 0);
    buf_putc(out, (char)strlen(name));
    buf_puts(out, name);
    buf_putc(out, (char)strlen(value));
    buf_puts(out, value);
}

/* Reads up to the frame that ends the client's stream. */
static bool read_request(int fd)
{
    unsigned char head[9], payload[4096];
    if (recv(fd, payload, 24, MSG_WAITALL) != 24) /* "PRI * HTTP/2.0…" */
        return false;
    for (;;) {
        if (recv(fd, head, sizeof(head), MSG_WAITALL) != sizeof(head))
            return false;
        size_t len = (size_t)head[1] << 8 | head[2];
        if (len > sizeof(payload) || (len && recv(fd, payload, len, MSG_WAITALL) != (ssize_t)len))
            return false;
        if (head[3] <= FRAME_HEADERS && (head[4] & END_STREAM))
            return true;
    }
}

static void *serve(void *arg)
{
    struct server *s = arg;
    int fd;
    while ((fd = accept(s->fd, NULL, NULL)) >= 0) {
        struct buf out buf_auto = BUF_INIT;
        struct buf headers buf_auto = BUF_INIT;
        struct buf trailers buf_auto = BUF_INIT;
        const char message[7] = {0, 0, 0, 0, 2, 8, s->health};
        const char status[2] = {s->grpc_status, '\0'};
        bool asked = read_request(fd);  /* a probe first tries whether the port takes connections */
        buf_putc(&headers, (char)0x88); /* :status 200 */
        put_header(&headers, "content-type", "application/grpc");
        put_header(&trailers, "grpc-status", status);
        put_header(&trailers, "grpc-message", "told so");
        put_frame(&out, FRAME_SETTINGS, 0, 0, "", 0);
        put_frame(&out, FRAME_SETTINGS, ACK, 0, "", 0);
        put_frame(&out, FRAME_HEADERS, END_HEADERS, 1, headers.data, headers.len);
        put_frame(&out, FRAME_DATA, 0, 1, message, sizeof(message));
        put_frame(&out, FRAME_HEADERS, END_HEADERS | END_STREAM, 1, trailers.data, trailers.len);
        s->asked = asked;
        if (asked && !s->hangs)
            assert_int_equal(send(fd, out.data, out.len, MSG_NOSIGNAL), out.len);
        while (recv(fd, trailers.data, trailers.len, 0) > 0)
            ;
        close(fd);
    }
    return NULL;
}

/* A probe that is to be cancelled is so as soon as its request has arrived. */
static void expect_of(struct server s, int64_t timeout_s, bool cancels, const char *wanted)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(address);
    struct err err = {0};
    s.fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_int_equal(bind(s.fd, (struct sockaddr *)&address, sizeof(address)), 0);
    assert_int_equal(listen(s.fd, 4), 0);
    assert_int_equal(getsockname(s.fd, (struct sockaddr *)&address, &len), 0);
    assert_int_equal(pthread_create(&s.thread, NULL, serve, &s), 0);
    json_auto_t *action = json_pack("{s:i, s:s}", "port", ntohs(address.sin_port), "service", "web");
    int rc = grpc_health(action, NULL, "127.0.0.1",
                         (struct probe_limit){timeout_s, cancels ? &s.asked : NULL, false}, &err);
    shutdown(s.fd, SHUT_RDWR);
    pthread_join(s.thread, NULL);
    close(s.fd);
    if (rc && !wanted)
        fail_msg("%s", err.message);
    assert_int_equal(rc == 0, !wanted);
    if (wanted)
        assert_string_equal(err.message, wanted);
}

static void expect(char grpc_status, char health, const char *wanted)
{
    expect_of((struct server){.grpc_status = grpc_status, .health = health}, 20, false, wanted);
}

static void test_a_call_without_an_answer_ends(void **state)
{
    (void)state;
    expect_of((struct server){.hangs = true}, 20, true, "the probe was cancelled");
    expect_of((struct server){.hangs = true}, 1, false, "timeout: health rpc did not complete within 1s");
}

static void test_answers(void **state)
{
    (void)state;
    expect('0', 1, NULL);
    expect('0', 2, "service unhealthy (responded with \"NOT_SERVING\")");
    expect('0', 0, "service unhealthy (responded with \"UNKNOWN\")");
    expect('5', 0, "error: health rpc probe failed: told so");
}

static void test_no_server(void **state)
{
    (void)state;
    struct err err = {0};
    json_auto_t *action = json_pack("{s:i}", "port", 1);
    assert_int_not_equal(grpc_health(action, NULL, "127.0.0.1", (struct probe_limit){.timeout_s = 20}, &err),
                         0);
    assert_non_null(strstr(err.message, "timeout: failed to connect service \"127.0.0.1:1\" within 20s: "));
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_answers),
        cmocka_unit_test(test_no_server),
        cmocka_unit_test(test_a_call_without_an_answer_ends),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    signal(SIGPIPE, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
