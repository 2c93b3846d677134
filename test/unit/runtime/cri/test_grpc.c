/* The client of gRPC, against a server that does to each request what a script says. */
#include "unit.h"

#include "base/mem.h"
#include "cri/cri.pb-c.h"
#include "cri/grpc.h"
#include "cri/grpc_server.h"

#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <unistd.h>

enum { DATA = 0, HEADERS = 1, RESET = 3, SETTINGS = 4, GOAWAY = 7, WINDOW_UPDATE = 8 };
enum { END_STREAM = 1, END_HEADERS = 4 };

static struct {
    char path[64];
    int fd;
    pthread_t thread;
    const char *script; /* a letter for each request: see react */
    atomic_int connections;
    sem_t left; /* it has hung up */
    struct grpc_channel *channel;
} s;

static void send_frame(int fd, int type, int flags, int stream, const void *payload, size_t len)
{
    const char head[9] = {0, 0, (char)len, (char)type, (char)flags, 0, 0, 0, (char)stream};
    send(fd, head, sizeof(head), MSG_NOSIGNAL);
    send(fd, payload, len, MSG_NOSIGNAL);
}

/* Its stream; 0: the client has left. */
static int read_request(int fd)
{
    static const char more[4] = {0, 0, 0x40, 0};
    uint8_t head[9], payload[16384];
    while (recv(fd, head, sizeof(head), MSG_WAITALL) == sizeof(head)) {
        size_t len = (size_t)head[1] << 8 | head[2];
        if (len && recv(fd, payload, len, MSG_WAITALL) != (ssize_t)len)
            break;
        if (head[3] != DATA)
            continue;
        if (head[4] & END_STREAM)
            return head[8];
        send_frame(fd, WINDOW_UPDATE, 0, 0, more, sizeof(more));
        send_frame(fd, WINDOW_UPDATE, 0, head[8], more, sizeof(more));
    }
    return 0;
}

static void answer(int fd, int stream, char compressed)
{
    static const char ok[] = "\x00\x0bgrpc-status\x01"
                             "0";
    const char message[] = {compressed, 0, 0, 0, 2, 8, CRI__SERVING_STATUS__SERVING};
    send_frame(fd, HEADERS, END_HEADERS, stream, "\x88", 1); /* :status 200 */
    send_frame(fd, DATA, 0, stream, message, sizeof(message));
    send_frame(fd, HEADERS, END_HEADERS | END_STREAM, stream, ok, sizeof(ok) - 1);
}

/* False: it hangs up. */
static bool react(int fd, int stream, char letter)
{
    static const char http1[] = "HTTP/1.1 400 Bad Request\r\n\r\n";
    switch (letter) {
    case 'g': /* answers, and takes no further request */
        send_frame(fd, GOAWAY, 0, 0, (char[8]){[3] = (char)stream}, 8);
        /* fall through */
    case 'a': /* answers */
    case 'l': /* answers, and leaves */
    case 'z': /* answers with a compressed message */
        answer(fd, stream, (char)(letter == 'z'));
        return letter != 'l';
    case 'r':
        send_frame(fd, RESET, 0, stream, (char[4]){[3] = 8}, 4);
        return true;
    case 'h':
        send(fd, http1, sizeof(http1) - 1, MSG_NOSIGNAL);
        return true;
    case 'b':
        grpc_abort(s.channel);
        return true;
    default: /* 's' is silent, 'x' leaves without a word */
        return letter == 's';
    }
}

static void *serve(void *arg)
{
    char preface[24];
    for (int fd; (fd = accept(s.fd, NULL, NULL)) >= 0; sem_post(&s.left)) {
        s.connections++;
        recv(fd, preface, sizeof(preface), MSG_WAITALL);
        send_frame(fd, SETTINGS, 0, 0, "", 0);
        for (int stream; (stream = read_request(fd)) && react(fd, stream, *s.script++);)
            ;
        close(fd);
    }
    return arg;
}

static int setup(void **state)
{
    snprintf(s.path, sizeof(s.path), "/tmp/katena-grpc-%d.sock", (int)getpid());
    s.script = *state;
    s.connections = 0;
    s.channel = grpc_open(s.path);
    sem_init(&s.left, 0, 0);
    return grpc_server_listen(&s.fd, s.path, NULL) || fcntl(s.fd, F_SETFL, 0) ||
           pthread_create(&s.thread, NULL, serve, NULL);
}

static int teardown(void **state)
{
    (void)state;
    grpc_close(s.channel);
    shutdown(s.fd, SHUT_RDWR);
    pthread_join(s.thread, NULL);
    close(s.fd);
    unlink(s.path);
    return 0;
}

static void expect(const char *service, int64_t timeout_ms, int code, const char *message)
{
    Cri__HealthCheckRequest request = CRI__HEALTH_CHECK_REQUEST__INIT;
    ProtobufCMessage *response = NULL;
    struct err err = {0};
    request.service = (char *)(uintptr_t)service;
    int rc = grpc_call(s.channel, "/S/M", &request.base, &cri__health_check_response__descriptor, timeout_ms,
                       &response, &err);
    if (rc != code || !strstr(err.message, message))
        fail_msg("%d: %s", rc, err.message);
    if (!rc)
        assert_int_equal(((Cri__HealthCheckResponse *)response)->status, CRI__SERVING_STATUS__SERVING);
    protobuf_c_message_free_unpacked(response, NULL);
}

static void test_calls_share_a_connection(void **state)
{
    (void)state;
    mem_auto char *large = mem_printf("%1000000s", "");
    expect("", 0, 0, "");
    expect(large, 0, 0, "");
    expect("", 0, 0, "");
    assert_int_equal(s.connections, 1);
}

static void test_a_server_that_has_left_is_dialed_anew(void **state)
{
    (void)state;
    expect("", 0, 0, "");
    sem_wait(&s.left);
    expect("", 0, 0, "");
    expect("", 0, 0, "");
    assert_int_equal(s.connections, 3);
}

static void test_no_failure_reaches_the_next_call(void **state)
{
    (void)state;
    expect("", 50, ERR_TIMEOUT, "/S/M: no response in time");
    expect("", 0, ERR_UNAVAILABLE, "/S/M: the request was dropped: CANCEL");
    expect("", 0, ERR_UNAVAILABLE, "/S/M: Connection reset");
    expect("", 0, ERR_UNAVAILABLE, "/S/M: the other side does not continue with HTTP/2");
    expect("", 0, ERR_CORRUPT, "/S/M: malformed response");
    expect("", 0, 0, "");
}

static void test_an_abort_ends_this_call_and_later_ones(void **state)
{
    (void)state;
    expect("", 0, ERR_UNAVAILABLE, "");
    expect("", 0, ERR_UNAVAILABLE, "aborted");
}

static void test_nobody_listens(void **state)
{
    (void)state;
    unlink(s.path);
    expect("", 0, ERR_UNAVAILABLE, ".sock: No such file");
}

#define SCRIPTED(test, script) \
    cmocka_unit_test_prestate_setup_teardown(test, setup, teardown, (char[]){script})

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        SCRIPTED(test_calls_share_a_connection, "aaa"),
        SCRIPTED(test_a_server_that_has_left_is_dialed_anew, "lga"),
        SCRIPTED(test_no_failure_reaches_the_next_call, "srxhza"),
        SCRIPTED(test_an_abort_ends_this_call_and_later_ones, "b"),
        SCRIPTED(test_nobody_listens, ""),
    };
    if (argc > 1)
        cmocka_set_test_filter(argv[1]);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
