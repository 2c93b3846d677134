/* A cluster whose upgrade was finished with a later program than this one. */
#include "unit.h"
#include "http_fixture.h"
#include "scratch.h"

#include "base/log.h"
#include "ledger/ledger.h"
#include "node/node_internal.h"

#include <poll.h>

#define PATIENCE_MS 20000

static struct scratch dir;
static atomic_bool ended;

static int setup(void **state)
{
    (void)state;
    log_set_level(LOG_LEVEL_ERROR + 1);
    scratch_make_in_memory(&dir);
    ended = false;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    scratch_remove(&dir);
    return 0;
}

static void on_ended(void *arg)
{
    (void)arg;
    ended = true;
}

static int start(struct node **out, struct err *err)
{
    struct node_options options = {.data_dir = dir.path,
                                   .name = "here",
                                   .bind_address = "127.0.0.1",
                                   .port = http_free_port(),
                                   .peer_port = http_free_port(),
                                   .control_plane_only = true,
                                   .ended = on_ended};
    return node_start(out, &options, err);
}

static void test_a_program_that_is_too_old(void **state)
{
    (void)state;
    struct node *node = NULL;
    struct err err;
    if (start(&node, &err))
        fail_msg("%s", err.message);
    assert_int_equal(ledger_finish_upgrade(node->ledger, PROGRAM_LEVEL, &err), 0);
    assert_int_equal(ledger_finish_upgrade(node->ledger, PROGRAM_LEVEL, &err), ERR_CONFLICT);
    assert_false(ended);
    /* Others did that while this node was away, with its program of then. */
    assert_int_equal(ledger_finish_upgrade(node->ledger, PROGRAM_LEVEL + 1, &err), 0);
    for (int ms = 0; !ended && ms < PATIENCE_MS; ms++)
        poll(NULL, 0, 1);
    assert_true(ended);
    assert_int_equal(node_outcome(node), NODE_AGAIN);
    node_stop(node);
    assert_int_equal(start(&node, &err), ERR_CONFLICT);
    assert_non_null(strstr(err.message, "start the newer binary again"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_a_program_that_is_too_old, setup, teardown),
};
UNIT_MAIN(tests)
