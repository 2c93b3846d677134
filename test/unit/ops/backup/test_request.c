/* A client that waits for a backup round. The test is the node, and responds while the client is waiting. */
#include "scratch.h"
#include "unit.h"

#include "backup/request.h"
#include "codec/json.h"
#include "pack/flow.h"

#include <sys/socket.h>

struct round {
    int listener;
    const struct err *failure; /* may be NULL */
    bool client_gives_up;
};

static int respond(void *arg, struct err *err)
{
    const struct round *round = arg;
    flow_auto_fd int fd = accept4(round->listener, NULL, NULL, SOCK_CLOEXEC);
    json_auto_t *gaps = json_array();
    backup_request_answer(fd, round->failure, gaps);
    return round->client_gives_up ? err_set(err, ERR_TIMEOUT, "the client has left") : 0;
}

static void assert_fails_with(struct round round, const char *message)
{
    struct scratch dir;
    struct err err = {0};
    scratch_make_in_memory(&dir);
    round.listener = backup_request_listen(dir.path);
    int rc = backup_now(dir.path, respond, &round, NULL, &err);
    close(round.listener);
    scratch_remove(&dir);
    assert_int_not_equal(rc, 0);
    assert_string_equal(err.message, message);
}

static void test_a_slow_round_is_awaited_and_its_failure_reported(void **state)
{
    (void)state;
    struct err failure;
    err_set(&failure, ERR_IO, "the target is full");
    assert_fails_with((struct round){.failure = &failure}, "the target is full");
}

static void test_the_caller_can_end_the_wait(void **state)
{
    (void)state;
    assert_fails_with((struct round){.client_gives_up = true}, "the client has left");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_slow_round_is_awaited_and_its_failure_reported),
    cmocka_unit_test(test_the_caller_can_end_the_wait),
};
UNIT_MAIN(tests)
