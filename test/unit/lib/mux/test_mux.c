/* Two ends of a multiplexed connection, joined by a socket pair. */
#include "unit.h"

#include "base/mem.h"
#include "base/thread.h"
#include "codec/json.h"
#include "mux/frame.h"
#include "mux/mux.h"
#include "mux/reply.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#define LONG_US INT64_C(600000000)
#define BULK (4 << 20)
#define STREAMS 4

static struct end {
    struct mux *mux;
    pthread_t thread;
    struct err why;
} ends[2];

static void serve(void *arg, const json_t *request, int fd)
{
    (void)arg;
    struct err err;
    mux_reply(fd, json_at(request, "fail") ? err_set(&err, ERR_NOT_FOUND, "no such thing") : 0, request,
              &err);
    if (json_at(request, "echo"))
        mux_copy(fd, fd);
    for (uint32_t block[1024] = {0}; json_at(request, "bulk") && *block < BULK / sizeof(block); ++*block)
        send(fd, block, sizeof(block), MSG_NOSIGNAL);
}

static void *run(void *arg)
{
    struct end *e = arg;
    mux_run(e->mux, &e->why);
    return NULL;
}

static void start(struct end *e, int fd, int64_t timeout_us)
{
    e->mux = mux_new(&(struct mux_options){.fd = fd,
                                           .dials = e == ends,
                                           .tuning = {LONG_US, timeout_us, true},
                                           .streams_max = STREAMS,
                                           .serve = serve});
    thread_start_or_abort(&e->thread, THREAD("mux"), run, e);
}

static void join(struct end *e)
{
    pthread_join(e->thread, NULL);
    mux_free(e->mux);
}

static int begin(void **state)
{
    (void)state;
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    for (int i = 0; i < 2; i++)
        start(&ends[i], pair[i], LONG_US);
    return 0;
}

static int finish(void **state)
{
    (void)state;
    mux_close(ends[0].mux);
    for (int i = 0; i < 2; i++)
        join(&ends[i]);
    return 0;
}

static int call(int from, const char *what, bool duplex, int expected)
{
    json_auto_t *request = json_pack("{sb}", what, true), *result = NULL;
    int fd = mux_open(ends[from].mux, request, duplex);
    assert_int_equal(mux_read_reply(fd, 60, &result, NULL), expected);
    assert_true(expected || json_equal(request, result));
    return fd;
}

static void a_stream_that_is_not_read_holds_up_no_other(void **state)
{
    (void)state;
    uint32_t block[1024];
    int slow = call(0, "bulk", false, 0), echo = call(0, "echo", true, 0);
    close(call(1, "fail", false, ERR_NOT_FOUND));
    assert_int_equal(write(echo, "abc", 3), 3);
    shutdown(echo, SHUT_WR);
    assert_int_equal(recv(echo, block, sizeof(block), MSG_WAITALL), 3);
    for (uint32_t i = 0; i < BULK / sizeof(block); i++) {
        assert_int_equal(recv(slow, block, sizeof(block), MSG_WAITALL), sizeof(block));
        assert_int_equal(*block, i);
    }
    assert_int_equal(read(slow, block, 1), 0);
    close(slow);
    close(echo);
}

static void streams_are_limited_and_break_with_the_connection(void **state)
{
    (void)state;
    int fds[STREAMS];
    for (int i = 0; i < STREAMS; i++)
        fds[i] = call(0, "echo", false, 0);
    close(call(0, "echo", false, ERR_IO));
    mux_close(ends[1].mux);
    for (int i = 0; i < STREAMS; i++) {
        assert_int_equal(read(fds[i], &(char){0}, 1), -1);
        assert_int_equal(errno, ECONNRESET);
        close(fds[i]);
    }
}

static int open_with_objects(size_t count, int expected)
{
    json_auto_t *request = json_pack("{sb s[]}", "echo", true, "items");
    while (count--)
        json_array_append_new(json_at(request, "items"), json_object());
    int fd = mux_open(ends[0].mux, request, false);
    assert_int_equal(mux_read_reply(fd, 60, NULL, NULL), expected);
    return fd;
}

static void the_memory_of_requests_is_limited(void **state)
{
    (void)state;
    int first = open_with_objects(50000, 0);
    close(open_with_objects(50000, ERR_IO)); /* too much for both */
    close(open_with_objects(1, 0));
    close(open_with_objects(100000, ERR_IO)); /* too much to parse, which ends the connection */
    assert_int_equal(read(first, &(char){0}, 1), -1);
    close(first);
    assert_int_equal(mux_json_cost("\"\\\"{,[\"", 7), 7);
}

static void expect_end(const struct buf *input, int64_t timeout_us, const char *why)
{
    int pair[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    start(ends, pair[0], timeout_us);
    send(pair[1], buf_str(input), input->len, MSG_NOSIGNAL);
    join(ends);
    close(pair[1]);
    assert_non_null(strstr(ends->why.message, why));
}

static void silence_and_violations_end_the_connection(void **state)
{
    (void)state;
    buf_auto struct buf input = BUF_INIT;
    mem_auto char *zeros = mem_zalloc(BULK);
    expect_end(&input, 1000, "timed out");
    mux_frame_encode(&input, &(struct mux_frame){MUX_OPEN, 2, "{\"echo\":1}", 10}, false);
    mux_frame_encode(&input, &(struct mux_frame){MUX_DATA, 2, zeros, BULK}, true);
    assert_true(input.len < BULK / 100);
    expect_end(&input, LONG_US, "violated"); /* more than the window */
    buf_clear(&input);
    buf_puts(&input, "GET / HTTP/1.1\r\n");
    expect_end(&input, LONG_US, "violated");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(a_stream_that_is_not_read_holds_up_no_other, begin, finish),
    cmocka_unit_test_setup_teardown(streams_are_limited_and_break_with_the_connection, begin, finish),
    cmocka_unit_test_setup_teardown(the_memory_of_requests_is_limited, begin, finish),
    cmocka_unit_test(silence_and_violations_end_the_connection),
};
UNIT_MAIN(tests)
