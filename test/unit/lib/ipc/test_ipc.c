/* Calls to a forked process that responds, hangs, dies and is replaced. The test is parent and caller. */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "ipc/ipc.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define LARGE_BYTES (20 << 20)

static struct ipc *ends[2];
static pid_t child;

static void serve(void *arg, const json_t *request, int fd)
{
    static _Atomic int counted;
    const char *op = json_str_or_empty(request, "op");
    struct err err;
    int pipe_ends[2];
    (void)arg;
    if (!strcmp(op, "echo"))
        ipc_reply(fd, 0, json_incref(json_at(request, "value")), NULL, NULL);
    else if (!strcmp(op, "count"))
        ipc_reply(fd, 0, json_integer(++counted), NULL, NULL);
    else if (!strcmp(op, "pipe") && !pipe(pipe_ends))
        ipc_reply(fd, 0, NULL, &(struct ipc_fds){{pipe_ends[0], 0, pipe_ends[1]}}, NULL);
    else if (!strcmp(op, "slow") && !sleep(7))
        ipc_reply(fd, 0, json_true(), NULL, NULL);
    else if (!strcmp(op, "crash"))
        raise(SIGKILL);
    else
        ipc_reply(fd, err_set(&err, ERR_IO, "no such thing"), NULL, NULL, &err);
}

static void start_child(void)
{
    ipc_set_present(ends[1], true);
    child = fork();
    if (child)
        return;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    ipc_handle(ends[1], serve, NULL);
    ipc_listen(ends[1]);
    for (;;)
        pause();
}

static void signal_child(int number)
{
    kill(child, number);
    waitpid(child, NULL, WUNTRACED | WCONTINUED);
    if (number == SIGKILL)
        ipc_set_present(ends[1], false);
}

static int set_up(void **state)
{
    (void)state;
    if (!ends[0])
        assert_int_equal(ipc_new(ends, NULL), 0);
    start_child();
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    signal_child(SIGKILL);
    return 0;
}

/* -1: the call is lost. */
static int64_t count(enum ipc_patience patience)
{
    json_auto_t *value = ipc_ask(ends[0], json_pack("{ss}", "op", "count"), patience);
    return value ? json_integer_value(value) : -1;
}

static void test_a_large_value_comes_back_whole(void **state)
{
    (void)state;
    mem_auto char *text = memset(mem_alloc(LARGE_BYTES), 'x', LARGE_BYTES);
    json_auto_t *value = json_pack("[s% i]", text, (size_t)LARGE_BYTES, 7);
    json_auto_t *back = ipc_ask(ends[0], json_pack("{ss sO}", "op", "echo", "value", value), IPC_GIVE_UP);
    assert_true(json_equal(value, back));
}

static void test_an_error_is_no_lost_call(void **state)
{
    (void)state;
    struct ipc_reply reply;
    struct err err;
    assert_int_equal(ipc_call(ends[0], json_pack("{ss}", "op", "other"), IPC_WAIT, &reply, &err), ERR_IO);
    assert_string_equal(err.message, "no such thing");
    assert_false(reply.lost);
    assert_int_equal(ipc_call(ends[0], json_pack("{ss}", "op", "crash"), IPC_WAIT, &reply, &err),
                     ERR_UNAVAILABLE);
    assert_true(reply.lost);
}

static void test_descriptors_keep_their_places(void **state)
{
    (void)state;
    struct ipc_reply reply;
    char byte = 0;
    assert_int_equal(ipc_call(ends[0], json_pack("{ss}", "op", "pipe"), IPC_WAIT, &reply, NULL), 0);
    assert_int_equal(reply.fds.fd[1], 0);
    assert_int_equal(write(reply.fds.fd[2], "x", 1), 1);
    assert_int_equal(read(reply.fds.fd[0], &byte, 1), 1);
    assert_int_equal(byte, 'x');
    ipc_fds_close(&reply.fds);
}

static void test_a_slow_handler_is_waited_for(void **state)
{
    (void)state;
    json_auto_t *value = ipc_ask(ends[0], json_pack("{ss}", "op", "slow"), IPC_GIVE_UP);
    assert_true(json_is_true(value));
}

static void test_a_call_that_was_given_up_is_not_carried_out(void **state)
{
    (void)state;
    assert_int_equal(count(IPC_GIVE_UP), 1);
    signal_child(SIGSTOP);
    assert_int_equal(count(IPC_GIVE_UP), -1);
    assert_int_equal(count(IPC_GIVE_UP), -1);
    ipc_was_alive(ends[1]);
    assert_false(ipc_was_alive(ends[1]));
    signal_child(SIGCONT);
    assert_int_equal(count(IPC_WAIT), 2);
    assert_int_equal(count(IPC_GIVE_UP), 3);
    assert_true(ipc_was_alive(ends[1]));
}

static void test_the_next_process_gets_no_call_of_the_last(void **state)
{
    (void)state;
    signal_child(SIGSTOP);
    int fd = ipc_open(ends[0], json_pack("{ss}", "op", "count"), IPC_WAIT);
    assert_true(fd > 0);
    signal_child(SIGKILL);
    assert_int_equal(count(IPC_WAIT), -1);
    start_child();
    assert_false(ipc_receive(&(struct ipc_socket){.fd = fd}, NULL, NULL));
    close(fd);
    assert_int_equal(count(IPC_GIVE_UP), 1);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    CASE(test_a_large_value_comes_back_whole),
    CASE(test_an_error_is_no_lost_call),
    CASE(test_descriptors_keep_their_places),
    CASE(test_a_slow_handler_is_waited_for),
    CASE(test_a_call_that_was_given_up_is_not_carried_out),
    CASE(test_the_next_process_gets_no_call_of_the_last),
};
UNIT_MAIN(tests)
